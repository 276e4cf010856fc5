// For `mainstay config check`: lets PostgreSQL, Redis or RabbitMQ validate their parameters, if they are
// installed on this machine, so that an invalid one is found before it reaches a cluster. Also checks the
// files of passwords, users, topology and definitions.
//
// Never starts a server: it runs `postgres -C`, redis-server with a directive that makes it exit, or `erl`
// with RabbitMQ's parser.
#ifndef MAINSTAY_AGENT_CTL_SERVER_CHECK_H_
#define MAINSTAY_AGENT_CTL_SERVER_CHECK_H_

#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::ctl {

// Returns a message for each refused parameter, user or file. Parameters are not checked if the server's
// program is not installed.
std::vector<std::string> RefusedByServer(const agent::Config& config);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_SERVER_CHECK_H_
