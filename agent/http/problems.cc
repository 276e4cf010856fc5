#include "agent/http/problems.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace mainstay::agent {
namespace {

using election::DbState;
using election::Role;
using election::Verdict;
using rpc::Topic;

// "" for a healthy one. A saturated server is alive, and has a problem of its own.
const char* WhyUnhealthy(const rpc::StatusView& v) {
  const rpc::DatabaseView& db = v.database;
  if (v.held) return "";
  switch (db.state) {
    case DbState::kUnknown:
      return "The state of its database is not known";
    case DbState::kStopped:
      return db.empty ? "It has no data yet" : "Its database is stopped";
    case DbState::kStarting:
      return "Its database is starting";
    case DbState::kDead:
      return "Its database has exited";
    case DbState::kRunning:
      break;
  }
  if (db.verdict == Verdict::kHung) return "Its database is hung";
  if (v.role == Role::kPrimary) return db.writable ? "" : "Its database is not open for writes";
  if (v.role == Role::kStandbyLeader) return "";  // a source that does not stream has a warning of its own
  if (v.role == Role::kReplica && !db.streaming_from.empty()) return "";
  return rpc::Follows(v) ? "Its database receives nothing from a standby leader"
                         : "Its database receives nothing from a primary";
}

void AddDatabaseProblems(const rpc::StatusView& v, std::vector<Problem>* out) {
  if (const absl::string_view why = WhyUnhealthy(v); !why.empty()) {
    std::string detail;
    for (const rpc::MemberView& m : v.members) {
      if (m.name == v.member) detail = m.detail;
    }
    out->push_back({Topic::kMember, absl::StrCat(why, detail.empty() ? "" : ": ", detail, ".")});
  } else if (v.database.verdict == Verdict::kSaturated) {
    out->push_back({Topic::kDatabase, "Its database is saturated: new clients may wait or be refused."});
  }
  if (v.members.size() > 1 && !v.failover_obstacle.empty())
    out->push_back({Topic::kFailover, absl::StrCat("No failover now: ", v.failover_obstacle, ".")});
}

void AddBrokerProblems(const rpc::StatusView& v, std::vector<Problem>* out) {
  if (v.broker->state != "running") {
    out->push_back({IsHealthy(v) ? Topic::kWrites : Topic::kMember, v.broker->sentence});
  }
  if (v.leader.empty()) {
    out->push_back({Topic::kLock,
                    "There is no maintenance leader: bootstrap, repairs and restarts are on hold. Check the "
                    "connection to the Kubernetes API server, or the lock's directory."});
  }
}

}  // namespace

std::vector<Problem> ProblemsOf(const rpc::StatusView& v) {
  std::vector<Problem> out;
  if (v.broker != nullptr) {
    AddBrokerProblems(v, &out);
  } else {
    AddDatabaseProblems(v, &out);
  }
  for (const std::vector<std::string>* sentences : {&v.warnings, &v.risks}) {
    for (const std::string& text : *sentences) {
      if (v.broker != nullptr && v.broker->state != "running" && text == v.broker->sentence) continue;
      const auto known = v.topics.find(text);
      out.push_back({known == v.topics.end() ? Topic::kOther : known->second, text});
    }
  }
  if (!v.database.pending_restart.empty()) {
    out.push_back({Topic::kSettings, absl::StrCat("It must be restarted for: ",
                                                  absl::StrJoin(v.database.pending_restart, ", "), ".")});
  }
  return out;
}

bool IsHealthy(const rpc::StatusView& v) {
  // An alarm on one node blocks them all.
  if (v.broker != nullptr)
    return v.broker->ready && (v.broker->state == "running" || v.broker->state == "blocked");
  return *WhyUnhealthy(v) == '\0';
}

bool AcceptsWrites(const rpc::StatusView& v, MonoTime now) {
  if (!IsHealthy(v) || !v.database.writable || v.database.refuses_writes) return false;
  return v.broker != nullptr || v.lock.Permits(now);
}

const char* ToString(Topic topic) {
  switch (topic) {
    case Topic::kOther:
      return "other";
    case Topic::kWrites:
      return "writes";
    case Topic::kFailover:
      return "failover";
    case Topic::kMember:
      return "member";
    case Topic::kDatabase:
      return "database";
    case Topic::kQueues:
      return "queues";
    case Topic::kLock:
      return "lock";
    case Topic::kDisk:
      return "disk";
    case Topic::kCertificate:
      return "certificate";
    case Topic::kSettings:
      return "settings";
    case Topic::kAudit:
      return "audit";
    case Topic::kArchive:
      return "archive";
    case Topic::kGap:
      return "gap";
    case Topic::kBackup:
      return "backup";
    case Topic::kDrill:
      return "drill";
    case Topic::kDump:
      return "dump";
  }
  return "other";
}

}  // namespace mainstay::agent
