// Builds PostgreSQL's engine, log parser, deadlines and metrics from the agent's configuration.
#ifndef MAINSTAY_AGENT_POSTGRES_BUILDER_H_
#define MAINSTAY_AGENT_POSTGRES_BUILDER_H_

namespace mainstay::agent {

struct EngineBuilder;
extern const EngineBuilder kPostgresBuilder;

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_POSTGRES_BUILDER_H_
