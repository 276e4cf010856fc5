// The web page's JSON format: parses the requests of its scripts, and formats events and errors.
//
// Errors: kInvalidArgument, naming the field, its value and the remedy.
#ifndef MAINSTAY_AGENT_PAGE_WIRE_H_
#define MAINSTAY_AGENT_PAGE_WIRE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/coordinator/plan.h"
#include "lib/http/server.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::page {

// "pg" or "namespace/pg"; "" : the only one.
v1::ClusterRef ToRef(const std::string& text);

struct ChangeRequest {
  v1::ClusterRef cluster;
  coordinator::PlanRequest ask;
};
// {cluster, verb: "switchover", id, target?, members?, expected_epoch?, reason?, dry_run?,
// accept_loss?, force?, pending_only?, in_place?}
absl::StatusOr<ChangeRequest> ParseChange(const std::string& body);
// {cluster, id, reason?}
absl::StatusOr<v1::CancelPlanRequest> ParseCancel(const std::string& body);

// One event of a stream (text/event-stream). `json` has no line breaks.
std::string Event(const std::string& name, const std::string& json);
// The data for the list of clusters: {clusters: [...], gone: ["ns/pg"], synced?: true}
std::string Overview(const std::vector<v1::ClusterEvent>& events);

// The script /engines.js. Its describe(name) gives the page what engine::Describe says.
std::string EnginesScript();

// {"error": text} with the matching HTTP status.
http::Response ErrorAnswer(const absl::Status& status);

}  // namespace mainstay::page

#endif  // MAINSTAY_AGENT_PAGE_WIRE_H_
