// Switches TLS between the brokers on or off (`mainstay broker tls`). Erlang nodes with and without it cannot
// talk, so a rolling restart would leave the cluster without a majority for longer than a full stop does.
//
//   none   -> kStop    on request. ClusterPlan::tls gets the new value; each member stops its broker
//   kStop  -> kStart   all have stopped, or the opposite request has restored the former value
//   kStart -> none     the cluster is healthy
#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

const char* TransportWords(bool tls) { return tls ? "with TLS" : "without TLS"; }

Step RecordTls(const PlanContext& c, bool tls, std::optional<TlsSwitch> step, const char* row,
               const char* sentence) {
  ClusterPlan next = c.m;
  next.tls = tls;
  next.tls_switch = step;
  return Record(row, absl::StrCat(sentence, " ", TransportWords(tls)), std::move(next));
}

// The way back needs no healthy cluster: TLS may be what keeps the brokers apart.
std::string WhyNoSwitch(const PlanContext& c, bool tls) {
  if (!tls && c.s.tls_required && !c.m.tls_switch) return "tls.required is set";
  for (const MemberFacts& f : c.v.members) {
    if (!f.heard) return absl::StrCat("the agent of ", f.name, " does not answer");
    if (!f.tls_obstacle) return absl::StrCat("the agent of ", f.name, " is too old; upgrade it");
    if (f.cookie_unsettled) return CookieDanger(f);
  }
  if (c.m.removal || c.m.force_boot) return "a removal or a forced boot is under way";
  if (!tls) return "";
  if (c.m.token || c.m.repair) return "a restart or a repair is under way";
  const std::string obstacle = TlsObstacle(c.v);
  return obstacle.empty() ? c.HealthProblem() : obstacle;
}

// The plan may have been lost, restored, or written by an older agent: the running brokers know better.
std::optional<Step> LearnTls(const PlanContext& c) {
  const MemberFacts* witness = nullptr;
  bool any_tls = false;
  for (const MemberFacts& f : c.v.members) {
    any_tls = any_tls || (f.heard && f.tls);
    if (!f.ready() || f.cluster_id != c.m.cluster_id || c.m.Find(f.name) == nullptr) continue;
    if (f.sees_majority() || (witness == nullptr && !c.m.tls.has_value())) witness = &f;
  }
  if (witness == nullptr || (c.m.tls.has_value() ? *c.m.tls == witness->tls : !any_tls)) return std::nullopt;
  return RecordTls(c, witness->tls, std::nullopt, "tls.learn", "the brokers were found running");
}

}  // namespace

std::string TlsObstacle(const View& view) {
  for (const MemberFacts& f : view.members) {
    const std::string why = f.tls_obstacle.value_or("its agent is too old");
    if (!why.empty()) return absl::StrCat(f.name, " cannot use TLS: ", why);
  }
  return "";
}

Step AskTls(const PlanContext& c, bool tls) {
  if (std::optional<Step> learn = c.m.tls_switch ? std::nullopt : LearnTls(c)) return *std::move(learn);
  Step out;
  if (c.m.tls.value_or(false) == tls) {
    out = Record("tls.same", absl::StrCat("the brokers are already set to run ", TransportWords(tls)), c.m);
  } else if (c.m.tls_switch == TlsSwitch::kStop) {
    out = RecordTls(c, tls, TlsSwitch::kStart, "tls.cancel", "the switch is cancelled: all brokers start");
  } else if (const std::string why = WhyNoSwitch(c, tls); !why.empty()) {
    return Refuse(absl::StrCat("no broker was stopped: ", why));
  } else {
    out = RecordTls(c, tls, TlsSwitch::kStop, "tls.begin", "on request, all brokers stop, and then start");
  }
  out.answers = true;
  return out;
}

std::optional<Step> KeepTls(const PlanContext& c) {
  if (!c.m.tls_switch) return LearnTls(c);
  const bool tls = c.m.tls.value_or(false);
  if (c.m.tls_switch == TlsSwitch::kStart) {
    // Other rows go on meanwhile, since a member may need a repair.
    if (!c.SelfUsable() || c.Self()->tls != tls || !c.HealthProblem().empty()) return std::nullopt;
    return RecordTls(c, tls, std::nullopt, "tls.done", "all brokers run");
  }
  for (const MemberFacts& f : c.v.members) {
    if (f.heard && f.broker == Broker::kStopped) continue;
    return Wait("tls.wait", absl::StrCat("waiting until ", f.name,
                                         " reports that its broker has stopped; `mainstay broker tls ",
                                         tls ? "--disable" : "--enable", "` cancels the switch"));
  }
  return RecordTls(c, tls, TlsSwitch::kStart, "tls.start", "all brokers have stopped, and start");
}

}  // namespace mainstay::rabbitmq::cluster
