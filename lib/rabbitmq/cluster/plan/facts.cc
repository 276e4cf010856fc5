#include "lib/rabbitmq/cluster/plan/facts.h"

#include <algorithm>
#include <array>

#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/cluster/plan/enum_names.h"

namespace mainstay::rabbitmq::cluster {
namespace {

constexpr size_t kMaxCritical = 64;  // sent to the leader; one is enough to block a restart

constexpr std::array<const char*, 5> kBrokers = {"unknown", "stopped", "starting", "paused", "ready"};

constexpr char kNewer[] = "a known value (is that agent newer than this one?)";

absl::Status ReadDisk(const JsonView& in, MemberFacts* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->disk, in.String("disk", kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out->blank, in.Bool("blank"));
  MAINSTAY_RETURN_IF_ERROR(ParseEnum(in, "begun", kDataOriginNames, &out->begun, kNewer));
  MAINSTAY_ASSIGN_OR_RETURN(out->marker, in.StringOr("marker", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out->at_shutdown, in.Strings("at_shutdown", kMaxMembers, kMaxText));
  return absl::OkStatus();
}

absl::Status ReadBroker(const JsonView& in, MemberFacts* out) {
  MAINSTAY_RETURN_IF_ERROR(ParseEnum(in, "broker", kBrokers, &out->broker, kNewer));
  MAINSTAY_ASSIGN_OR_RETURN(out->start, in.StringOr("start", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out->cluster_id, in.StringOr("cluster_id", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out->nodes, in.Strings("nodes", kMaxMembers, kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out->running, in.Strings("running", kMaxMembers, kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out->partitions, in.Strings("partitions", kMaxMembers, kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out->draining, in.Bool("draining"));
  MAINSTAY_ASSIGN_OR_RETURN(out->alarm, in.Bool("alarm"));
  MAINSTAY_ASSIGN_OR_RETURN(out->khepri, in.BoolOr("khepri", false));  // older agents omit it
  MAINSTAY_ASSIGN_OR_RETURN(out->minority, in.BoolOr("minority", false));
  MAINSTAY_ASSIGN_OR_RETURN(out->cookie_unsettled, in.BoolOr("cookie_unsettled", false));
  MAINSTAY_ASSIGN_OR_RETURN(out->tls, in.BoolOr("tls", false));
  if (in.Has("tls_obstacle")) {
    MAINSTAY_ASSIGN_OR_RETURN(out->tls_obstacle, in.String("tls_obstacle", kMaxFactsBytes));
  }
  return absl::OkStatus();
}

}  // namespace

const char* ToString(Broker broker) { return EnumName(kBrokers, broker); }

std::string EncodeFacts(const MemberFacts& f) {
  std::vector<std::string> critical = f.critical;
  if (critical.size() > kMaxCritical) critical.resize(kMaxCritical);
  OrderedJson out = OrderedJson{{"v", 1},
                                {"name", f.name},
                                {"node", f.node},
                                {"disk", f.disk},
                                {"blank", f.blank},
                                {"begun", EnumName(kDataOriginNames, f.begun)},
                                {"marker", f.marker},
                                {"at_shutdown", f.at_shutdown},
                                {"broker", ToString(f.broker)},
                                {"start", f.start},
                                {"cluster_id", f.cluster_id},
                                {"nodes", f.nodes},
                                {"running", f.running},
                                {"partitions", f.partitions},
                                {"draining", f.draining},
                                {"alarm", f.alarm},
                                {"khepri", f.khepri},
                                {"minority", f.minority},
                                {"cookie_unsettled", f.cookie_unsettled},
                                {"wish", f.request_id},
                                {"wish_kind", EnumName(kRestartKindNames, f.restart_kind)},
                                {"accept_loss", f.accept_loss},
                                {"declined", f.declined},
                                {"critical_known", f.critical_known},
                                {"critical", critical},
                                {"seen_founding", f.seen_bootstrap}};
  if (f.tls) out["tls"] = true;
  if (f.tls_obstacle) out["tls_obstacle"] = *f.tls_obstacle;
  return DumpJson(out);
}

absl::StatusOr<MemberFacts> DecodeFacts(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxFactsBytes));
  const JsonView in(&json, "facts");
  MAINSTAY_RETURN_IF_ERROR(in.Int("v", 1, 1).status());
  MemberFacts out;
  MAINSTAY_ASSIGN_OR_RETURN(out.name, in.String("name", kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out.node, in.String("node", kMaxText));
  MAINSTAY_RETURN_IF_ERROR(ReadDisk(in, &out));
  MAINSTAY_RETURN_IF_ERROR(ReadBroker(in, &out));
  MAINSTAY_ASSIGN_OR_RETURN(out.request_id, in.StringOr("wish", kMaxText, ""));
  // Older agents know only restarts.
  if (in.Has("wish_kind"))
    MAINSTAY_RETURN_IF_ERROR(ParseEnum(in, "wish_kind", kRestartKindNames, &out.restart_kind, kNewer));
  MAINSTAY_ASSIGN_OR_RETURN(out.accept_loss, in.BoolOr("accept_loss", false));
  MAINSTAY_ASSIGN_OR_RETURN(out.declined, in.StringOr("declined", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.critical_known, in.Bool("critical_known"));
  MAINSTAY_ASSIGN_OR_RETURN(out.critical, in.Strings("critical", kMaxCritical, kMaxText));
  MAINSTAY_ASSIGN_OR_RETURN(out.seen_bootstrap, in.StringOr("seen_founding", kMaxText, ""));
  return out;
}

const MemberFacts* View::Find(const std::string& name) const {
  const auto it =
      std::find_if(members.begin(), members.end(), [&](const MemberFacts& m) { return m.name == name; });
  return it == members.end() ? nullptr : &*it;
}

}  // namespace mainstay::rabbitmq::cluster
