#include "agent/coordinator/shared_settings.h"

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/config/shared.h"
#include "agent/coordinator/lock_document.h"
#include "lib/base/log.h"
#include "lib/base/result.h"

namespace mainstay::agent {

using coordinator::ClusterState;
using coordinator::Member;

namespace {

constexpr Duration kAsk = std::chrono::seconds(5);    // one request to an agent
constexpr Duration kStore = std::chrono::seconds(5);  // one access to the document
constexpr Duration kWayBack = std::chrono::milliseconds(200);
constexpr size_t kMaxShared = 64 * 1024;
constexpr char kNone[] = "none";  // version of settings that were never written

std::string VersionOf(const LockDocument& note) { return note.version.empty() ? kNone : note.version; }

// Collects the answers of parallel calls. Calls may still complete after Wait has timed out.
template <typename T>
class Answers {
 public:
  explicit Answers(size_t count)
      : answers_(count, absl::DeadlineExceededError("no answer in time")), left_(count) {}
  void Put(size_t i, absl::StatusOr<T> answer) {
    const std::lock_guard lock(mu_);
    answers_[i] = std::move(answer);
    --left_;
    all_.notify_all();
  }
  std::vector<absl::StatusOr<T>> Wait(Duration most) {
    std::unique_lock lock(mu_);
    all_.wait_for(lock, most, [this] { return left_ == 0; });
    return answers_;
  }

 private:
  std::mutex mu_;
  std::condition_variable all_;
  std::vector<absl::StatusOr<T>> answers_;
  size_t left_;
};

// Why `member` cannot accept the settings; "" if it can.
std::string WhyNot(const std::string& member, const absl::StatusOr<v1::SettingsReply>& answer) {
  if (!answer.ok())
    return absl::StrCat(member, " could not validate the settings: ", std::string(answer.status().message()),
                        "\n");
  if (answer->shared_file().empty())
    return absl::StrCat(member,
                        " reads no shared settings; set `shared_settings` in its configuration (with Helm: "
                        "mainstay.coordinator)\n");
  std::string out;
  for (const std::string& p : answer->problems()) absl::StrAppend(&out, member, ": ", p, "\n");
  return out;
}

}  // namespace

absl::StatusOr<SharedSettings::ClusterSnapshot> SharedSettings::TakeSnapshot(const v1::ClusterRef& cluster,
                                                                             MonoTime deadline) const {
  ClusterSnapshot snapshot;
  MAINSTAY_ASSIGN_OR_RETURN(snapshot.key, parts_.fleet->Resolve(cluster));
  const ClusterState now = parts_.fleet->Now(snapshot.key, parts_.loop->Now());
  snapshot.leader = now.leader_name();
  snapshot.lock = parts_.planner->LockOf(snapshot.key);
  snapshot.deadline = deadline - kWayBack;
  for (const Member& m : now.members) {
    if (m.up()) {
      snapshot.up.push_back({m.name, m.address});
    } else {
      snapshot.down.push_back(m.name);
    }
  }
  std::stable_partition(snapshot.up.begin(), snapshot.up.end(),
                        [&](const Target& a) { return a.member == snapshot.leader; });
  if (snapshot.up.empty())
    return absl::FailedPreconditionError(
        absl::StrCat("no member of ", snapshot.key.ToString(), " is reachable"));
  return snapshot;
}

SharedSettings::Replies SharedSettings::AskAll(const std::vector<Target>& members,
                                               const v1::SettingsRequest& request, MonoTime deadline) const {
  const Duration patience = std::min<Duration>(kAsk, deadline - BootClock().Now());
  auto answers = std::make_shared<Answers<v1::SettingsReply>>(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    parts_.loop->Post(
        [forward = parts_.forward, address = members[i].address, request, patience, answers, i] {
          forward->GetSettings(address, request, patience,
                               [answers, i](const auto& answer) { answers->Put(i, answer); });
        });
  }
  return answers->Wait(patience + kWayBack);
}

// ---- reading ----

absl::StatusOr<v1::GetConfigReply> SharedSettings::GetNow(const ClusterSnapshot& snapshot,
                                                          const Target& member) const {
  const Replies replies = AskAll({member}, {}, snapshot.deadline);
  if (!replies[0].ok()) return replies[0].status();
  v1::GetConfigReply out;
  out.set_member(member.member);
  out.set_yaml(replies[0]->yaml());
  const auto note = ReadLockDocument(snapshot.lock, kSharedSettings,
                                     std::min(snapshot.deadline, BootClock().Now() + kStore));
  if (!note.ok()) {  // still report the settings in force
    out.set_shared(replies[0]->shared());
    return out;
  }
  out.set_shared(note->text);
  out.set_version(VersionOf(*note));
  out.set_where(LockDocumentPlace(snapshot.lock, kSharedSettings));
  return out;
}

void SharedSettings::Get(const v1::GetConfigRequest& request, MonoTime deadline,
                         const Done<v1::GetConfigReply>& done) {
  const absl::StatusOr<ClusterSnapshot> snapshot = TakeSnapshot(request.cluster(), deadline);
  if (!snapshot.ok()) return done(snapshot.status());
  const auto asked = std::find_if(snapshot->up.begin(), snapshot->up.end(), [&](const Target& a) {
    return request.member().empty() || a.member == request.member();
  });
  if (asked == snapshot->up.end()) {
    const bool down = std::count(snapshot->down.begin(), snapshot->down.end(), request.member()) > 0;
    return done(
        down ? absl::FailedPreconditionError(
                   absl::StrCat(request.member(), " is unreachable; name another member"))
             : absl::NotFoundError(absl::StrCat(request.member(), " is not a member of ",
                                                snapshot->key.ToString(), "; `mainstay status` lists them")));
  }
  if (!parts_.worker->Run(
          [this, snapshot = *snapshot, asked = *asked, done] { done(GetNow(snapshot, asked)); }))
    done(absl::ResourceExhaustedError("too many configurations are being read; try again"));
}

// ---- changing ----

void SharedSettings::Edit(const v1::EditConfigRequest& request, const std::string& actor, MonoTime deadline,
                          const Done<v1::EditConfigReply>& done) {
  if (absl::Status status = coordinator::CheckMeta(request.meta()); !status.ok()) return done(status);
  if (request.yaml().size() > kMaxShared)
    return done(
        absl::InvalidArgumentError(absl::StrCat("yaml: is longer than ", kMaxShared, " bytes; shorten it")));
  if (absl::Status status = parts_.planner->MayChange(); !status.ok()) return done(status);
  if (auto key = parts_.fleet->ResolveForChange(request.cluster()); !key.ok()) return done(key.status());
  const absl::StatusOr<ClusterSnapshot> snapshot = TakeSnapshot(request.cluster(), deadline);
  if (!snapshot.ok()) return done(snapshot.status());
  const absl::Status expected =
      coordinator::CheckExpected(request.meta(), parts_.fleet->Now(snapshot->key, parts_.loop->Now()));
  if (!expected.ok()) return done(expected);
  if (!parts_.worker->Run(
          [this, snapshot = *snapshot, request, actor, done] { done(EditNow(snapshot, request, actor)); }))
    done(absl::ResourceExhaustedError("too many configurations are being changed; try again"));
}

absl::StatusOr<v1::EditConfigReply> SharedSettings::EditNow(const ClusterSnapshot& snapshot,
                                                            const v1::EditConfigRequest& request,
                                                            const std::string& actor) const {
  const auto soon = [&] { return std::min(snapshot.deadline, BootClock().Now() + kStore); };
  MAINSTAY_ASSIGN_OR_RETURN(const LockDocument before,
                            ReadLockDocument(snapshot.lock, kSharedSettings, soon()));
  // Identical text means that the client is retrying after a lost answer.
  const bool written = before.text == request.yaml() && !before.version.empty();
  if (!written && request.version().empty())
    return absl::InvalidArgumentError(
        "version: is missing; call GetConfig, and pass the version of its reply");
  if (!written && request.version() != VersionOf(before))
    return absl::AbortedError(
        absl::StrCat("the shared settings of ", snapshot.key.ToString(),
                     " have changed since you read them; read them again (`mainstay config show`)"));
  v1::SettingsRequest candidate;
  candidate.set_candidate(request.yaml());
  const Replies replies = AskAll(snapshot.up, candidate, snapshot.deadline);
  std::string why;
  for (size_t i = 0; i < replies.size(); ++i)
    absl::StrAppend(&why, WhyNot(snapshot.up[i].member, replies[i]));
  if (!why.empty()) return absl::InvalidArgumentError(absl::StrCat("nothing was changed:\n", why));
  v1::EditConfigReply out;
  for (const v1::SettingChange& c : replies[0]->changes()) {
    out.set_diff(absl::StrCat(out.diff(),
                              c.before().empty() ? "" : absl::StrCat("- ", c.path(), ": ", c.before(), "\n"),
                              c.after().empty() ? "" : absl::StrCat("+ ", c.path(), ": ", c.after(), "\n")));
    // PostgreSQL and Redis report pending restarts themselves (`mainstay status`).
    if (absl::StartsWith(c.path(), "rabbitmq.parameters.")) out.add_pending_restart(c.path());
  }
  out.set_version(VersionOf(before));
  if (request.meta().dry_run()) return out;
  if (!written) {
    MAINSTAY_RETURN_IF_ERROR(parts_.planner->MayChange());
    MAINSTAY_ASSIGN_OR_RETURN(
        *out.mutable_version(),
        WriteLockDocument(snapshot.lock, kSharedSettings, {request.yaml(), before.version}, soon()));
    Log(LogLevel::kInfo, "coordinator", "shared settings were changed",
        {{"cluster", snapshot.key.ToString()},
         {"request", request.meta().id()},
         {"actor", actor},
         {"reason", request.meta().reason()},
         {"change", out.diff()}});
  }
  for (std::string& refused : ReloadAll(snapshot, request, actor)) out.add_refused(std::move(refused));
  DescribeEffect(snapshot, request.yaml(), &out);
  return out;
}

// Asks all reachable agents to reload. Where the file has not arrived yet, or the request fails, the agent's
// own check every 10 s applies the change. Returns the refusals as "member: reason".
std::vector<std::string> SharedSettings::ReloadAll(const ClusterSnapshot& snapshot,
                                                   const v1::EditConfigRequest& request,
                                                   const std::string& actor) const {
  const Duration patience = std::min<Duration>(kAsk, snapshot.deadline - BootClock().Now());
  auto answers = std::make_shared<Answers<rpc::AdminAnswer>>(snapshot.up.size());
  for (size_t i = 0; i < snapshot.up.size(); ++i) {
    rpc::AdminCommand command;
    command.id = absl::StrCat(request.meta().id(), "-", i + 1);
    command.verb = rpc::AdminVerb::kReload;
    command.reason = absl::StrCat("shared settings, by the coordinator for ", actor);
    parts_.loop->Post(
        [forward = parts_.forward, address = snapshot.up[i].address, command, patience, answers, i] {
          forward->Call(address, command, {}, patience,
                        [answers, i](const auto& answer) { answers->Put(i, answer); });
        });
  }
  std::vector<std::string> refused;
  const auto all = answers->Wait(patience);
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i].ok() && (all[i]->status == election::AdminStatus::kRefused ||
                        all[i]->status == election::AdminStatus::kFailed))
      refused.push_back(absl::StrCat(snapshot.up[i].member, ": ", all[i]->message));
  }
  return refused;
}

void SharedSettings::DescribeEffect(const ClusterSnapshot& snapshot, const std::string& yaml,
                                    v1::EditConfigReply* out) const {
  const Replies now = AskAll(snapshot.up, {}, snapshot.deadline);
  for (size_t i = 0; i < now.size(); ++i) {
    const bool there = now[i].ok() && now[i]->shared() == yaml;
    *(there ? out->add_in_force() : out->add_waiting()) = snapshot.up[i].member;
  }
  for (const std::string& member : snapshot.down) out->add_waiting(member);
}

}  // namespace mainstay::agent
