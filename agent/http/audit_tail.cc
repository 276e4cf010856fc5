#include "agent/http/audit_tail.h"

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"

namespace mainstay::agent {
namespace {

constexpr int kUsualLines = 100;
constexpr int kMostLines = 1000;

// Adds a line that reports a gap: more was written than the in-memory tail keeps.
void AddGap(const audit::Tail::Line& before, uint64_t missing, v1::TailLogReply* out) {
  v1::AuditLine* line = out->add_lines();
  *line->mutable_time() = google::protobuf::util::TimeUtil::MicrosecondsToTimestamp(before.unix_us);
  line->set_json(absl::StrCat(
      R"({"schema":"mainstay.audit/v1","stage":"completed","action":"audit.dropped",)", R"("msg":")", missing,
      R"( lines are only in the log itself","dropped":{"lines":)", missing, "}}"));
}

}  // namespace

absl::StatusOr<v1::TailLogReply> AuditTail::TailLog(const v1::TailLogRequest& request) const {
  if (log_ == nullptr)
    return absl::FailedPreconditionError("the audit log is switched off here; set audit.enabled");
  if (request.lines() < 0 || request.lines() > kMostLines)
    return absl::InvalidArgumentError(
        absl::StrCat("lines = ", request.lines(), " is out of bounds; give 1 to ", kMostLines));
  v1::TailLogReply out;
  const bool same = request.boot() == log_->who().boot;
  // A client that follows gets all lines since its last call, even across a restart of the agent.
  const bool follows = same || request.last() > 0;
  const int most = follows ? kMostLines : request.lines() == 0 ? kUsualLines : request.lines();
  const auto lines = log_->tail().After(same ? request.last() : 0, static_cast<size_t>(most));
  if (same && !lines.empty() && lines.front().number > request.last() + 1)
    AddGap(lines.front(), lines.front().number - request.last() - 1, &out);
  out.set_member(log_->who().member);
  out.set_boot(log_->who().boot);
  out.set_last(lines.empty() ? (same ? request.last() : 0) : lines.back().number);
  for (const audit::Tail::Line& line : lines) {
    v1::AuditLine* one = out.add_lines();
    *one->mutable_time() = google::protobuf::util::TimeUtil::MicrosecondsToTimestamp(line.unix_us);
    one->set_json(line.text);
  }
  return out;
}

}  // namespace mainstay::agent
