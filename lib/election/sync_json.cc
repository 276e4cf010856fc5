#include "lib/election/sync_json.h"

#include <algorithm>

#include "lib/base/json_object.h"
#include "lib/base/result.h"

namespace mainstay::election {
namespace {

absl::Status ReadVoters(const JsonView& from, Record* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->voters, from.Strings("voters", kMaxMembers, kMaxNameBytes));
  for (const Name& name : out->voters) {
    if (!IsValidName(name)) return from.Wrong("voters", "names of a-z, 0-9 and -");
  }
  std::sort(out->voters.begin(), out->voters.end());
  if (std::adjacent_find(out->voters.begin(), out->voters.end()) != out->voters.end()) {
    return from.Wrong("voters", "each name once");
  }
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t freeze, from.Int("freeze", 0, kMaxMembers));
  out->freeze = static_cast<int32_t>(freeze);
  return absl::OkStatus();
}

}  // namespace

void PutSyncSet(const Record& record, OrderedJson* document) {
  const bool hidden = record.start && !record.start->covered;
  (*document)["voters"] = hidden ? std::vector<Name>() : record.voters;
  (*document)["freeze"] = hidden ? 0 : record.freeze;
  if (!record.start) return;
  OrderedJson& start = (*document)["start"];
  start = OrderedObject({{"offset", record.start->offset}, {"former_base", record.start->former_base}});
  if (!hidden) return;
  start["voters"] = record.voters;
  start["freeze"] = record.freeze;
}

absl::Status ReadSyncSet(const JsonView& document, Record* out) {
  MAINSTAY_RETURN_IF_ERROR(ReadVoters(document, out));
  if (!document.Has("start")) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView from, document.Object("start"));
  TermStart& start = out->start.emplace();
  MAINSTAY_ASSIGN_OR_RETURN(start.offset, from.Uint("offset", UINT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(start.former_base, from.Int("former_base", 0, INT64_MAX));
  start.covered = !from.Has("voters");
  return start.covered ? absl::OkStatus() : ReadVoters(from, out);
}

}  // namespace mainstay::election
