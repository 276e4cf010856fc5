#include "agent/driver/election_names.h"

namespace mainstay::agent {

using election::StoreOp;
using election::StoreOutcome;

const char* ToString(StoreOp op) {
  switch (op) {
    case StoreOp::kRead:
      return "read";
    case StoreOp::kCreate:
      return "create";
    case StoreOp::kUpdate:
      return "update";
  }
  return "?";
}

const char* ToString(StoreOutcome o) {
  switch (o) {
    case StoreOutcome::kOk:
      return "ok";
    case StoreOutcome::kConflict:
      return "conflict";
    case StoreOutcome::kNotFound:
      return "notfound";
    case StoreOutcome::kUnknown:
      return "unknown";
    case StoreOutcome::kUnreadable:
      return "unreadable";
  }
  return "?";
}

const char* ToString(election::DbState state) {
  switch (state) {
    case election::DbState::kUnknown:
      return "unknown";
    case election::DbState::kStopped:
      return "stopped";
    case election::DbState::kStarting:
      return "starting";
    case election::DbState::kRunning:
      return "running";
    case election::DbState::kDead:
      return "dead";
  }
  return "?";
}

const char* ToString(election::Verdict verdict) {
  switch (verdict) {
    case election::Verdict::kOk:
      return "ok";
    case election::Verdict::kSaturated:
      return "saturated";
    case election::Verdict::kHung:
      return "hung";
    case election::Verdict::kUnknown:
      return "unknown";
  }
  return "?";
}

}  // namespace mainstay::agent
