// Parses and validates the bodies of Patroni's switchover, failover, restart, reinitialize and /config
// requests: the same checks, order, status codes and, where it has one, message as Patroni. Executes nothing.
//
// Errors: an HTTP status and a message.
#ifndef MAINSTAY_AGENT_PATRONI_ASK_H_
#define MAINSTAY_AGENT_PATRONI_ASK_H_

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

struct SwitchoverAsk {
  election::Name leader;
  election::Name candidate;           // "" : the best
  std::optional<int64_t> at_unix_ms;  // absent: now
  bool failover = false;              // there is no primary: the candidate takes over
};
// Parses POST /switchover or, with `failover`, POST /failover.
ParseResult<SwitchoverAsk> ReadSwitchover(const http::Request& request, const Facts& f, bool failover);

struct RestartAsk {
  ScheduledRestart what;  // at_unix_ms 0: now
  bool matches = true;    // its conditions hold now
};
ParseResult<RestartAsk> ReadRestart(const http::Request& request, const Facts& f);
bool RestartMatches(const ScheduledRestart& what, const Facts& f);

struct ReinitAsk {
  bool force = false;        // no effect: Mainstay always cancels what is under way
  bool from_leader = false;  // no effect: Mainstay always clones from the primary
};
ParseResult<ReinitAsk> ReadReinit(const http::Request& request);

// What is to be changed; absent: left as it is.
struct ConfigAsk {
  std::optional<bool> pause;
  std::optional<election::Durability> durability;
};
// Parses PATCH /config or, with `replace`, PUT /config. If-Match, when given, must be ConfigTag(f).
ParseResult<ConfigAsk> ReadConfig(const http::Request& request, const Facts& f, bool replace);
// The ETag of /config: a hash of its content.
std::string ConfigTag(const Facts& f);

}  // namespace mainstay::agent::patroni

#endif  // MAINSTAY_AGENT_PATRONI_ASK_H_
