// Parses and validates the bodies of Patroni's switchover, failover, restart, reinitialize and /config
// requests: the same checks, order, status codes and, where it has one, message as Patroni. Executes nothing.
//
// Errors: an HTTP status and a message.
#ifndef MAINSTAY_AGENT_PATRONI_REQUESTS_H_
#define MAINSTAY_AGENT_PATRONI_REQUESTS_H_

#include <optional>
#include <string>

#include "agent/patroni/patroni.h"
#include "lib/http/server.h"

namespace mainstay::agent::patroni {

struct Refusal {
  int status = 400;
  std::string text;
};
template <typename T>
struct ParseResult {
  T value;
  std::optional<Refusal> refusal;  // if set, `value` is meaningless
};

struct SwitchoverRequest {
  election::Name leader;
  election::Name candidate;           // "" : the best
  std::optional<int64_t> at_unix_ms;  // absent: now
  bool failover = false;              // there is no primary: the candidate takes over
};
// Parses POST /switchover or, with `failover`, POST /failover.
ParseResult<SwitchoverRequest> ReadSwitchover(const http::Request& request, const Facts& f, bool failover);

struct RestartRequest {
  ScheduledRestart what;  // at_unix_ms 0: now
  bool matches = true;    // its conditions hold now
};
ParseResult<RestartRequest> ReadRestart(const http::Request& request, const Facts& f);
bool RestartMatches(const ScheduledRestart& what, const Facts& f);

struct ReinitRequest {
  bool force = false;        // no effect: Mainstay always cancels what is under way
  bool from_leader = false;  // no effect: Mainstay always clones from the primary
};
ParseResult<ReinitRequest> ReadReinit(const http::Request& request);

// What is to be changed; absent: left as it is.
struct ConfigRequest {
  std::optional<bool> pause;
  std::optional<election::Durability> durability;
};
// Parses PATCH /config or, with `replace`, PUT /config. If-Match, when given, must be ConfigTag(f).
ParseResult<ConfigRequest> ReadConfig(const http::Request& request, const Facts& f, bool replace);
// The ETag of /config: a hash of its content.
std::string ConfigTag(const Facts& f);

}  // namespace mainstay::agent::patroni

#endif  // MAINSTAY_AGENT_PATRONI_REQUESTS_H_
