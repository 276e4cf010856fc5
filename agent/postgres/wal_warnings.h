// What `mainstay status` says about the room that PostgreSQL's WAL takes.
#ifndef MAINSTAY_AGENT_POSTGRES_WAL_WARNINGS_H_
#define MAINSTAY_AGENT_POSTGRES_WAL_WARNINGS_H_

#include <functional>
#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

// The result reads the volumes, so it may block. It does not refer to `config`.
std::function<std::vector<std::string>()> WalWarningsOf(const Config& config);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_POSTGRES_WAL_WARNINGS_H_
