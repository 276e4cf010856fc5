// Reads Redis' slow log, ACL log, latency monitor and counters of killed clients. The server keeps only the
// newest entries; these readers turn periodic polls into each entry exactly once, and count missed entries.
// Gaps show in the entry ids of the slow log and of the ACL log (since 7.2), and otherwise in the error
// counters.
//
//   SlowReader slow;
//   do reply = call({"SLOWLOG", "GET", n}); while (slow.Read(run_id, n, reply, &turn) == Want::kMore);
//
// The readers do no I/O and skip malformed entries.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_SERVER_LOGS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_SERVER_LOGS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/engine/redis/info/reply.h"

namespace mainstay::engine::redis {

// Numbers of entries to request, in turn, until the reply includes a known entry. Entries beyond the largest
// step are reported as missing.
inline constexpr int kLogFetchSizes[] = {1, 16, 256};

struct ServerLogEntry {
  enum class Kind : uint8_t { kSlow, kDenied, kLatency, kKill };
  Kind kind = Kind::kSlow;
  int64_t unix_ms = 0;  // 0: not reported
  int64_t id = -1;      // -1: this log has no ids
  int64_t count = 1;
  double took_ms = 0;                   // kSlow, kLatency
  std::vector<std::string> words;       // kSlow: the command, as far as the server kept it
  std::string reason, context, object;  // kDenied; kLatency and kKill use only `object`
  std::string user, address, name;      // of the client
  bool gapped = false;                  // entries are missing directly before this one
};

struct ServerLogBatch {
  std::vector<ServerLogEntry> events;  // oldest first
  uint64_t missing = 0;                // entries that are gone unread
};

enum class Want : uint8_t { kNothing, kMore };

class SlowReader {
 public:
  // `last_step`: `asked` is the largest of kLogFetchSizes.
  Want Read(const std::string& run_id, size_t asked, bool last_step, const Reply& reply, ServerLogBatch* out);

 private:
  std::string run_id_;
  int64_t last_ = -1;
  bool begun_ = false;
};

class AclLogReader {
 public:
  // `now_ms`: the server's clock when it answered. `refused`: its count of errors that belong to this log
  // (NOPERM, WRONGPASS); -1: not known.
  Want Read(const std::string& run_id, size_t asked, bool last_step, int64_t now_ms, int64_t refused,
            const Reply& reply, ServerLogBatch* out);

 private:
  struct LastEntry {
    int64_t at_ms = 0, count = 0, id = -1;
  };
  static constexpr size_t kMostKeys = 2048;

  std::string run_id_;
  std::map<std::string, LastEntry> seen_;
  int64_t ahead_ = 0;  // entries that were reported but are not yet in the error counters
  int64_t refused_ = -1;
};

class LatencyReader {
 public:
  // Returns the events of LATENCY LATEST that have new samples, at most eight.
  std::vector<std::string> Changed(const std::string& run_id, const Reply& latest);
  // Reads one event's LATENCY HISTORY. The sample of the current second waits for the next poll.
  void Read(const std::string& event, int64_t now_ms, const Reply& history, ServerLogBatch* out);

 private:
  std::string run_id_;
  bool first_ = true;
  std::map<std::string, int64_t> told_;  // event -> second of its last reported sample
};

// Reports killed connections from INFO's counters. Redis does not record who killed them.
class KillReader {
 public:
  struct Counters {
    int64_t kill_calls = 0;  // cmdstat_client|kill
    int64_t evicted = 0;     // evicted_clients
  };
  // `own_kills`: the agent's own calls of CLIENT KILL so far, which are in the audit log already. Read it
  // after `now`.
  void Read(const std::string& run_id, const Counters& now, int64_t own_kills, ServerLogBatch* out);

 private:
  std::string run_id_;
  Counters told_;
  int64_t own_ = 0, last_own_ = 0;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_SERVER_LOGS_H_
