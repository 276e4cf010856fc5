// `mainstay source check` and `mainstay source prepare` for Redis and Valkey.
#ifndef MAINSTAY_AGENT_SOURCE_REDIS_H_
#define MAINSTAY_AGENT_SOURCE_REDIS_H_

#include "absl/status/statusor.h"
#include "agent/ctl/ctl.h"
#include "lib/engine/source_finding.h"

namespace mainstay::ctl {

absl::Status PrepareRedisSource(const agent::Config& config, const Program& program);
absl::StatusOr<engine::SourceCheckResult> CheckRedisSource(const agent::Config& config, Duration timeout);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_SOURCE_REDIS_H_
