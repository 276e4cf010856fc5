#include "agent/ctl/cluster.h"

#include <algorithm>
#include <ostream>
#include <set>
#include <tuple>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "agent/ctl/table.h"
#include "lib/coordinator/leader_state.h"
#include "lib/coordinator/upgrade_members.h"
#include "lib/engine/description.h"
#include "lib/problem/cluster.h"
#include "lib/problem/rabbitmq.h"
#include "lib/rpc/admin_client.h"
#include "lib/rpc/api/address.h"
#include "lib/rpc/api/missing_pod.h"
#include "lib/rpc/wire/json.h"

namespace mainstay::ctl {
namespace {

constexpr size_t kMaxAsked = 32;

// Adds the answers of `addresses` that were not asked before.
void Ask(const std::vector<std::string>& addresses, bool decisions, Duration patience,
         const std::shared_ptr<rpc::TlsFiles>& tls, Cluster* cluster) {
  std::vector<std::string> fresh;
  for (const std::string& a : addresses) {
    const bool known = std::any_of(cluster->answers.begin(), cluster->answers.end(),
                                   [&](const Answer& x) { return x.address == a; });
    const bool twice = std::find(fresh.begin(), fresh.end(), a) != fresh.end();
    if (!known && !twice && rpc::CheckAddress(a).empty() &&
        cluster->answers.size() + fresh.size() < kMaxAsked)
      fresh.push_back(a);
  }
  if (fresh.empty()) return;
  auto statuses = rpc::GetStatuses(fresh, decisions, patience, tls);
  for (size_t i = 0; i < fresh.size(); ++i) cluster->answers.push_back({fresh[i], std::move(statuses[i])});
}

// NAMESPACE/NAME of the agent's lock on Kubernetes; "" for a directory, whose path may differ among members.
absl::string_view LockHome(const v1::Status& s) {
  absl::string_view where = s.lock().where();
  return absl::ConsumePrefix(&where, "configmap:") || absl::ConsumePrefix(&where, "lease:") ? where : "";
}

// A copy of the cluster has the same name and certificates, and one of its pods may have been given the
// address of a member that is gone. The first agent that answered says which cluster is meant.
void RefuseCopies(Cluster* cluster) {
  absl::string_view home;
  for (Answer& a : cluster->answers) {
    const absl::string_view its = a.status.ok() ? LockHome(*a.status) : "";
    if (home.empty()) home = its;
    if (its.empty() || its == home) continue;
    a.status = absl::FailedPreconditionError(
        absl::StrCat("the agent there belongs to another cluster, with the lock ", its));
  }
}

bool LeadsNow(const v1::Status& s) {
  return coordinator::IsLeader(s.role()) && s.lock().has_remaining() && Seconds(s.lock().remaining()) > 0;
}

// Picks the newest status: the highest epoch, then the primary's own,
// then the one that saw the record change most recently.
void ChooseBest(Cluster* cluster) {
  std::tuple<int64_t, bool, double> best_key;
  for (const Answer& a : cluster->answers) {
    if (!a.status.ok()) continue;
    const v1::Status& s = *a.status;
    const double age = s.lock().has_record_age() ? Seconds(s.lock().record_age()) : 1e9;
    const std::tuple<int64_t, bool, double> key{s.epoch(), LeadsNow(s), -age};
    if (cluster->best == nullptr || key > best_key) {
      cluster->best = &s;
      best_key = key;
    }
  }
  if (cluster->best == nullptr) return;
  cluster->epoch = cluster->best->epoch();
  cluster->leader = LeadsNow(*cluster->best) ? cluster->best->member() : cluster->best->leader();
}

v1::MemberStatus OwnRow(const v1::Status& s) {
  v1::MemberStatus row;
  for (const auto& m : s.members()) {
    if (m.name() == s.member()) row = m;
  }
  row.set_name(s.member());
  row.set_role(s.role());
  row.set_state(s.database().state());
  row.set_timeline(s.database().timeline());
  row.set_offset(s.database().offset());
  if (!s.database().activity().empty()) row.set_detail(s.database().activity());
  row.mutable_age()->Clear();  // it answered just now
  return row;
}

// Each broker has links to all others. One that is plain decides.
void MergeBrokerLinks(Cluster* cluster) {
  for (const auto& [name, known] : cluster->members) {
    if (known.own == nullptr || !known.own->has_broker()) continue;
    for (const auto& seen : known.own->members()) {
      if (seen.link() == v1::LINK_UNSPECIFIED) continue;
      for (const std::string& end : {name, seen.name()}) {
        v1::MemberStatus& row = cluster->members[end].row;
        if (row.link() != v1::LINK_PLAIN) row.set_link(seen.link());
      }
    }
  }
}

void Merge(Cluster* cluster) {
  for (const auto& row : cluster->best->members()) {
    auto& known = cluster->members[row.name()];
    known.row = row;
    known.address = row.peer_address();
  }
  for (const Answer& a : cluster->answers) {
    if (!a.status.ok()) continue;
    for (const auto& row : a.status->members()) {  // members that only an older view knows
      auto [it, fresh] = cluster->members.try_emplace(row.name());
      if (fresh) it->second.row = row;
      if (it->second.address.empty()) it->second.address = row.peer_address();
    }
  }
  for (const Answer& a : cluster->answers) {
    if (!a.status.ok() || a.status->cluster() != cluster->best->cluster()) continue;
    auto& known = cluster->members[a.status->member()];
    const v1::MemberStatus before = known.row;
    known.row = OwnRow(*a.status);
    known.row.set_in_record(before.in_record());
    known.row.set_voter(before.voter());
    known.row.set_sync(before.sync());
    known.row.set_link(before.link());
    if (before.has_lag_bytes() && !a.status->database().former_data())
      known.row.set_lag_bytes(before.lag_bytes());
    known.address = a.address;
    known.own = &*a.status;
    if (a.status->member() == cluster->leader) cluster->leader_answers = true;
  }
  MergeBrokerLinks(cluster);
  for (const Answer& a : cluster->answers) {
    if (a.status.ok()) continue;
    for (auto& [name, known] : cluster->members) {
      if (known.own == nullptr && known.address == a.address)
        known.error = std::string(a.status.status().message());
    }
  }
}

void MarkUnasked(Cluster* cluster) {
  for (auto& [name, known] : cluster->members)
    known.unasked = cluster->closed && known.own == nullptr && known.error.empty();
}

void AddFinding(Cluster* cluster, const problem::Kind& kind, const std::string& subject,
                const std::string& text) {
  cluster->findings.push_back({&kind, subject, text});
  if (!cluster->Silences(cluster->findings.back())) cluster->warnings.push_back(text);
}

// What a hung member says of its database is from before it hung.
bool Hangs(const v1::Status& s) {
  return (s.database().state() == v1::DB_STATE_RUNNING && s.database().verdict() == v1::VERDICT_HUNG) ||
         std::any_of(s.problems().begin(), s.problems().end(), [](const v1::Problem& p) {
           return p.id() == problem::kHung.id || p.id() == problem::kOperationHangs.id;
         });
}

void Warn(Cluster* cluster) {
  std::vector<std::string> primaries;
  std::set<std::string> said;
  for (const Answer& a : cluster->answers) {
    if (!a.status.ok()) {
      const bool member = std::any_of(cluster->members.begin(), cluster->members.end(), [&](const auto& m) {
        return m.second.address == a.address && m.second.own == nullptr;
      });
      if (!member)
        AddFinding(cluster, problem::kNoAnswer, a.address,
                   absl::StrCat(a.address, " does not answer: ", a.status.status().message()));
      continue;
    }
    if (a.status->cluster() != cluster->best->cluster()) {
      AddFinding(cluster, problem::kForeignAgent, a.address,
                 absl::StrCat(a.address, " belongs to another cluster, ", a.status->cluster()));
      continue;
    }
    if (a.status->database().writable() && !Hangs(*a.status)) primaries.push_back(a.status->member());
    for (const std::string& w : a.status->warnings()) {
      if (said.insert(w).second) cluster->warnings.push_back(absl::StrCat(a.status->member(), ": ", w));
    }
  }
  if (cluster->closed) {
    AddFinding(
        cluster, problem::kMembersUnasked, "",
        "the others are shown as this member sees them: they require TLS; give --tls-ca, --tls-cert and "
        "--tls-key, or --config");
  }
  for (const auto& [name, known] : cluster->members) {
    if (known.own != nullptr || known.unasked) continue;
    AddFinding(cluster, problem::kNoAnswer, name,
               known.error.empty() ? absl::StrCat(name, " has no known address, so it cannot be queried")
                                   : absl::StrCat(name, " does not answer: ", known.error,
                                                  rpc::MissingPodHint(name, known.address)));
  }
  const bool has_primary = engine::Describe(cluster->best->engine()).has_primary;
  if (primaries.size() > 1 && has_primary) {
    AddFinding(
        cluster, problem::kSeveralPrimaries, "",
        absl::StrCat("more than one member says that it accepts writes: ", absl::StrJoin(primaries, ", "),
                     "; run it again: members answered at different times"));
  }
  if (cluster->leader.empty() && cluster->follows()) {
    AddFinding(cluster, problem::kNoPrimary, "",
               "no standby leader: nothing is received from the source; run `mainstay why` for the reason");
  } else if (cluster->leader.empty()) {
    AddFinding(
        cluster, has_primary ? problem::kNoPrimary : problem::kNoMaintenanceLeader, "",
        has_primary
            ? "no primary: no writes are accepted; run `mainstay why` for the reason"
            : "no maintenance leader: bootstrap, repairs and restarts are on hold; the brokers keep running");
  }
}

// The other members require TLS and we have no certificate.
bool IsClosed(const v1::Status& teller, const v1::MemberStatus& m,
              const std::shared_ptr<rpc::TlsFiles>& tls) {
  return tls == nullptr && !teller.peer_tls_name().empty() && !absl::StartsWith(m.peer_address(), "unix:");
}

void Conclude(Cluster* cluster) {
  RefuseCopies(cluster);
  ChooseBest(cluster);
  if (cluster->best == nullptr) return;
  Merge(cluster);
  MarkUnasked(cluster);
  Warn(cluster);
}

// Adds the answers of the seeds, then of all members that they know.
void AskAll(const std::vector<std::string>& seeds, bool decisions, Duration patience,
            const std::shared_ptr<rpc::TlsFiles>& tls, Cluster* cluster) {
  Ask(seeds, decisions, patience, tls, cluster);
  std::vector<std::string> more;
  std::set<std::string> answered;  // by name, because a member may have several addresses
  for (const Answer& a : cluster->answers) {
    if (a.status.ok()) answered.insert(a.status->member());
  }
  for (const Answer& a : cluster->answers) {
    if (!a.status.ok()) continue;
    for (const auto& m : a.status->members()) {
      if (answered.count(m.name()) > 0) continue;
      if (IsClosed(*a.status, m, tls)) {
        cluster->closed = true;  // report that instead of timing out
      } else {
        more.push_back(m.peer_address());
      }
    }
  }
  Ask(more, decisions, patience, tls, cluster);
}

}  // namespace

std::string EnumName(const google::protobuf::EnumDescriptor* type, int value) {
  const google::protobuf::EnumValueDescriptor* known = type->FindValueByNumber(value);
  return known == nullptr ? "?" : rpc::EnumText(known);
}

std::string StateText(const Cluster::MemberInfo& known) {
  if (known.own != nullptr ? coordinator::IsHeld(*known.own) : known.unasked && known.row.held())
    return "held";
  if (known.unasked) return EnumName(v1::DbState_descriptor(), known.row.state());
  if (known.own == nullptr) return "no answer";
  if (Hangs(*known.own)) return "hung";
  const auto& db = known.own->database();
  if (db.state() == v1::DB_STATE_RUNNING) {
    if (db.verdict() == v1::VERDICT_SATURATED) return "saturated";
    if (known.own->role() == v1::ROLE_REPLICA) return db.streaming_from().empty() ? "waiting" : "streaming";
    if (known.own->role() == v1::ROLE_STANDBY_LEADER)
      return known.own->source().streaming() ? "streaming" : "waiting";
  }
  if (db.empty() && db.state() == v1::DB_STATE_STOPPED) return "empty";
  return EnumName(v1::DbState_descriptor(), db.state());
}

double Seconds(const google::protobuf::Duration& d) {
  return static_cast<double>(d.seconds()) + d.nanos() / 1e9;
}

std::vector<std::string> Cluster::Addresses() const {
  std::vector<std::string> out;
  for (const auto& [name, known] : members) {
    if (!known.address.empty()) out.push_back(known.address);
  }
  return out;
}

bool Cluster::Silences(const problem::Problem& finding) const {
  const auto known = members.find(finding.subject);
  const v1::Status& s = known != members.end() && known->second.own != nullptr ? *known->second.own : *best;
  return std::find(s.silenced().begin(), s.silenced().end(), finding.kind->id) != s.silenced().end();
}

Cluster Discover(const std::vector<std::string>& seeds, bool decisions, Duration patience,
                 const std::shared_ptr<rpc::TlsFiles>& tls) {
  Cluster cluster;
  cluster.answers.reserve(kMaxAsked);  // keeps pointers into it valid
  AskAll(seeds, decisions, patience, tls, &cluster);
  Conclude(&cluster);
  return cluster;
}

Cluster DiscoverLeader(const std::vector<std::string>& seeds, Duration patience,
                       const std::shared_ptr<rpc::TlsFiles>& tls) {
  Cluster cluster;
  cluster.answers.reserve(kMaxAsked);
  if (!seeds.empty()) Ask({seeds.front()}, false, patience, tls, &cluster);
  if (!cluster.answers.empty() && cluster.answers.front().status.ok()) {
    const v1::Status& first = *cluster.answers.front().status;
    for (const auto& m : first.members()) {
      if (m.name() == first.leader() && m.name() != first.member() && !IsClosed(first, m, tls))
        Ask({m.peer_address()}, false, patience, tls, &cluster);
    }
  }
  RefuseCopies(&cluster);
  const auto leads = [](const Answer& a) { return a.status.ok() && LeadsNow(*a.status); };
  if (std::none_of(cluster.answers.begin(), cluster.answers.end(), leads))
    AskAll(seeds, false, patience, tls, &cluster);
  Conclude(&cluster);
  return cluster;
}

Cluster FromCoordinator(v1::GetClusterReply reply) {
  Cluster cluster;
  cluster.answers.reserve(static_cast<size_t>(reply.members_size()));  // keeps pointers into it valid
  for (const v1::AgentView& view : reply.members()) {
    if (view.link() != v1::AGENT_LINK_UP) continue;
    for (v1::Status& status : *reply.mutable_statuses()) {
      if (status.member() == view.member()) cluster.answers.push_back({view.address(), std::move(status)});
    }
  }
  ChooseBest(&cluster);
  if (cluster.best == nullptr) return cluster;
  Merge(&cluster);
  for (const v1::AgentView& view : reply.members()) {
    if (view.link() == v1::AGENT_LINK_UP) continue;
    cluster.members[view.member()].row.set_name(view.member());
    cluster.members[view.member()].error =
        view.problem().empty() ? "the coordinator cannot reach it" : view.problem();
  }
  Warn(&cluster);
  return cluster;
}

std::string UnreachableMessage(const Seeds& seeds, const Cluster& cluster) {
  std::string out = absl::StrCat("no agent answers (addresses from ", seeds.from, "):\n");
  for (const Answer& a : cluster.answers) {
    if (!a.status.ok())
      absl::StrAppend(&out, "  ", a.address, ": ", Printable(std::string(a.status.status().message())), "\n");
  }
  return out +
         "Is the agent running? Give its address with --address HOST:PORT, --config FILE or "
         "MAINSTAY_ADDRESS." +
         (seeds.tls == nullptr ? " An agent with TLS needs --tls-ca, --tls-cert and --tls-key, too.\n"
                               : "\n");
}

int CheckAnswers(const char* verb, const Cluster& cluster, const Seeds& seeds, const CommonFlags& common,
                 const Program& program) {
  if (!cluster.reachable()) {
    *program.err << "mainstay " << verb << ": " << UnreachableMessage(seeds, cluster);
    return kExitUnreachable;
  }
  // --cluster is NAME or, as coordinators write it, NAMESPACE/NAME.
  const std::vector<std::string> meant = absl::StrSplit(common.cluster, absl::MaxSplits('/', 1));
  const std::string& name = cluster.best->cluster();
  if (meant.back().empty() || meant.back() == name) return kExitOk;
  *program.err << "mainstay " << verb << ": the agents (addresses from " << seeds.from
               << ") belong to cluster " << Printable(name) << ", not " << Printable(meant.back())
               << "; nothing was done. Give an --address of that cluster, or --coordinator\n";
  return kExitUsage;
}

}  // namespace mainstay::ctl
