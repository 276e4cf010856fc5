// Patroni's REST API as pure functions: the status codes of the health checks for load balancers (/primary,
// /replica, ...), and the documents /patroni, /cluster, /history, /config and /failsafe. docs/ENDPOINTS.md
// lists the paths and the differences from Patroni.
//
// Source: Patroni's api.py and utils.py (4.1.5, and its main branch of July 2026 for replication_state).
// Units: bytes, milliseconds since 1970 (unix_ms).
#ifndef MAINSTAY_AGENT_PATRONI_PATRONI_H_
#define MAINSTAY_AGENT_PATRONI_PATRONI_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "agent/config/config.h"
#include "agent/patroni/schedule.h"
#include "lib/base/json.h"
#include "lib/http/server.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent::patroni {

// The version of Patroni whose interface this is: tools compare it.
inline constexpr char kApiVersion[] = "4.1.5";
// Patroni's maximum_lag_on_failover, which Mainstay does not have: only the default of /readiness?lag=.
inline constexpr uint64_t kReadyLag = 1048576;

// The parts of the configuration that the endpoints need.
struct Options {
  std::string http_address;                    // this member's advertised "host:port"
  std::string scheme = "http";                 // or https
  std::map<election::Name, std::string> http;  // other members' addresses, where configured
  bool no_load_balance = false;
  std::map<std::string, std::string> labels;
  Duration lease{};     // ttl
  Duration renew{};     // loop_wait
  Duration validity{};  // retry_timeout
  bool failsafe = true;
  election::Durability durability = election::Durability::kGuarded;  // as configured
  int32_t sync_count = 1;
  std::string replication_role;
};
// `listening`: the HTTP server's address with its real port.
Options ToOptions(const Config& config, const std::string& listening);

// The inputs of every response.
struct Facts {
  const rpc::StatusView& view;
  const Options& options;
  const Schedules& schedules;
  MonoTime now;
  int64_t unix_ms = 0;
};

// ---- state of this member ----
bool HoldsLock(const Facts& f);  // the lease is valid, or the cluster is paused and its lock unreachable
bool IsPrimary(const Facts& f);  // holds the lock, and its database accepts writes
bool IsStandbyLeader(const Facts& f);  // holds the lock of a cluster that follows, and its database runs
bool IsReplica(const Facts& f);        // its database runs as a replica of another member
// "primary", "standby_leader" or "replica", whatever its database does.
const char* RoleWord(const Facts& f);
enum class SyncKind : uint8_t { kUnknown, kNone, kSync, kQuorum };
// kSync: the member has every acknowledged write. kQuorum: it is one of several voters, of which enough have
// each write. kUnknown: the record is too old to tell.
SyncKind SyncOf(const Facts& f, const election::Name& member);
// "streaming" or "".
std::string ReplicationState(const Facts& f);
// "15.20" -> 150020; 0: not known.
int ServerVersion(const std::string& version);
// A member by its name; null: none.
const rpc::MemberView* Find(const rpc::StatusView& v, const election::Name& name);
// As Patroni's parse_bool: true, "true", "on", "yes", "1", 1, and their opposites; absent: none of them.
std::optional<bool> ParseBool(const Json& value);
// The requested durability. A primary's replicas return the one in force.
election::Durability RequestedDurability(const Facts& f);
// When the lock was last known to answer, in seconds since 1970; 0: never.
int64_t LockSeen(const Facts& f);
// True while this primary cannot reach the lock and stays primary on the other members' failsafe promises.
bool FailsafeActive(const Facts& f);
// Parses "16kB", "64MB", "1GB", "1048576" or "0x10". Returns nullopt if malformed;
// Patroni then applies no limit.
std::optional<uint64_t> ParseLag(const std::string& text);

// ---- health checks: 200 or 503 ----
// The status code for "/primary", "/replica", ...; nullopt if there is no such check.
std::optional<int> HealthCode(const std::string& path, const http::Request& request, const Facts& f);
// "" or why it is not ready.
std::string NotReady(const http::Request& request, const Facts& f);

// ---- documents (JSON) ----
std::string StatusDocument(const Facts& f);   // /patroni, and the body of every health check
std::string ClusterDocument(const Facts& f);  // /cluster
std::string HistoryDocument(const Facts& f);  // /history
// These two return nullopt (502) while the record is unknown.
std::optional<std::string> ConfigDocument(const Facts& f);    // /config
std::optional<std::string> FailsafeDocument(const Facts& f);  // /failsafe; also absent when it is off

// Patroni's metrics (patroni_*), for /metrics.
void WriteMetrics(const Facts& f, metrics::Writer& w);

}  // namespace mainstay::agent::patroni

#endif  // MAINSTAY_AGENT_PATRONI_PATRONI_H_
