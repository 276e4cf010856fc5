#include "agent/page/wire.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/description.h"
#include "lib/rpc/wire/json.h"

namespace mainstay::page {
namespace {

using coordinator::AdminVerb;

constexpr size_t kMaxBody = 16 * 1024;
constexpr size_t kMaxName = 256;
constexpr size_t kMaxMembers = 64;

// The page offers the coordinator's verbs that the table describes in full: not backup and restore.
absl::StatusOr<AdminVerb> ParseVerb(const std::string& text) {
  std::string all;
  for (const rpc::VerbRow& row : rpc::VerbTable()) {
    if (row.command == nullptr || rpc::CoordinatorMethod(row.verb) == nullptr) continue;
    if (text == row.name) return row.verb;
    absl::StrAppend(&all, all.empty() ? "" : ", ", row.name);
  }
  return absl::InvalidArgumentError(absl::StrCat("verb = ", Cut(text, 40), " is none of ", all));
}

void AddText(std::string* out, const char* name, const std::string& value) {
  absl::StrAppend(out, out->back() == '{' ? "" : ",", "\"", name, "\":");
  AppendJsonString(out, value);
}

template <typename E>
std::string Word(const google::protobuf::EnumDescriptor* type, E value) {
  const auto* v = type->FindValueByNumber(value);
  return v == nullptr ? "unknown" : rpc::EnumText(v);
}

void AddCluster(std::string* out, const v1::ClusterEvent& event) {
  const v1::ClusterSummary& s = event.summary();
  *out += '{';
  AddText(out, "namespace", s.cluster().namespace_());
  AddText(out, "name", s.cluster().name());
  AddText(out, "engine", s.engine());
  AddText(out, "health", Word(v1::ClusterHealth_descriptor(), s.health()));
  AddText(out, "problem", s.problem());
  AddText(out, "leader", s.leader());
  AddText(out, "plan", s.plan_id());
  if (s.following()) AddText(out, "follows", s.source().empty() ? "a source" : s.source());
  absl::StrAppend(out, ",\"epoch\":", s.epoch(), ",\"paused\":", s.paused() ? "true" : "false",
                  ",\"members\":[");
  for (int i = 0; i < event.members_size(); ++i) {
    const v1::AgentView& m = event.members(i);
    *out += i == 0 ? "{" : ",{";
    AddText(out, "name", m.member());
    AddText(out, "role", m.fenced() ? "fenced" : Word(v1::Role_descriptor(), m.role()));
    absl::StrAppend(out, ",\"up\":", m.link() == v1::AGENT_LINK_UP ? "true" : "false", "}");
  }
  *out += "]}";
}

int CodeOf(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

}  // namespace

v1::ClusterRef ToRef(const std::string& text) {
  v1::ClusterRef ref;
  const size_t slash = text.find('/');
  if (slash != std::string::npos) ref.set_namespace_(text.substr(0, slash));
  ref.set_name(slash == std::string::npos ? text : text.substr(slash + 1));
  return ref;
}

absl::StatusOr<ChangeRequest> ParseChange(const std::string& body) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(body, kMaxBody));
  const JsonView view(&json, "request");
  ChangeRequest out;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string cluster, view.String("cluster", kMaxName));
  if (cluster.empty()) return absl::InvalidArgumentError("request.cluster is empty; name one");
  out.cluster = ToRef(cluster);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string verb, view.String("verb", kMaxName));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.verb, ParseVerb(verb));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string id, view.String("id", kMaxName));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.target, view.StringOr("target", kMaxName, ""));
  if (view.Has("members")) {
    MAINSTAY_ASSIGN_OR_RETURN(out.ask.members, view.Strings("members", kMaxMembers, kMaxName));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t epoch, view.IntOr("expected_epoch", 0, INT64_MAX, 0));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string reason, view.StringOr("reason", coordinator::kMaxReason, ""));
  out.ask.meta.set_id(id);
  out.ask.meta.set_expected_epoch(epoch);
  out.ask.meta.set_reason(reason);
  const auto flag = [&view](const char* name) -> absl::StatusOr<bool> {
    if (!view.Has(name)) return false;
    return view.Bool(name);
  };
  MAINSTAY_ASSIGN_OR_RETURN(const bool dry_run, flag("dry_run"));
  out.ask.meta.set_dry_run(dry_run);
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.accept_loss, flag("accept_loss"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.source_stopped, flag("source_stopped"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.force, flag("force"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.pending_only, flag("pending_only"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ask.in_place, flag("in_place"));
  return out;
}

absl::StatusOr<v1::CancelPlanRequest> ParseCancel(const std::string& body) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(body, kMaxBody));
  const JsonView view(&json, "request");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string cluster, view.String("cluster", kMaxName));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string id, view.String("id", kMaxName));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string reason, view.StringOr("reason", coordinator::kMaxReason, ""));
  v1::CancelPlanRequest out;
  *out.mutable_cluster() = ToRef(cluster);
  out.set_id(id);
  out.set_reason(reason);
  return out;
}

std::string Event(const std::string& name, const std::string& json) {
  return absl::StrCat("event: ", name, "\ndata: ", json, "\n\n");
}

std::string Overview(const std::vector<v1::ClusterEvent>& events) {
  std::string clusters, gone;
  bool synced = false;
  for (const v1::ClusterEvent& event : events) {
    synced = synced || event.synced();
    if (event.synced()) continue;
    std::string* list = event.gone() ? &gone : &clusters;
    if (!list->empty()) *list += ',';
    if (event.gone()) {
      const v1::ClusterRef& ref = event.summary().cluster();
      AppendJsonString(list, absl::StrCat(ref.namespace_(), "/", ref.name()));
    } else {
      AddCluster(list, event);
    }
  }
  return absl::StrCat("{\"clusters\":[", clusters, "],\"gone\":[", gone, "]",
                      synced ? ",\"synced\":true}" : "}");
}

std::string EnginesScript() {
  const auto object = [](const engine::Description& e) {
    return absl::StrCat("{hasPrimary: ", e.has_primary ? "true" : "false",
                        ", hasTimelines: ", e.has_timelines ? "true" : "false", "}");
  };
  std::string out = "const ENGINES = new Map([\n";
  for (const engine::Description* e : engine::kEngines)
    absl::StrAppend(&out, "  ['", e->name, "', ", object(*e), "],\n");
  return absl::StrCat(out, "]);\nexport const describe = (name) => ENGINES.get(name) || ",
                      object(engine::kUnknown), ";\n");
}

http::Response ErrorAnswer(const absl::Status& status) {
  std::string body = "{";
  AddText(&body, "error", std::string(status.message()));
  return {.status = CodeOf(status), .content_type = "application/json", .body = body + "}\n"};
}

}  // namespace mainstay::page
