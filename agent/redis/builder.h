// Builds the engine, log parser, slow log, deadlines, metrics and Sentinel port of Redis or Valkey from the
// agent's configuration.
#ifndef MAINSTAY_AGENT_REDIS_BUILDER_H_
#define MAINSTAY_AGENT_REDIS_BUILDER_H_

namespace mainstay::agent {

struct EngineBuilder;
extern const EngineBuilder kRedisBuilder;

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_REDIS_BUILDER_H_
