// Finds a WAL summarizer (17 and later) that lags or is stuck. The server retains all WAL that is not summarized,
// whatever the caps say, so either would fill the volume.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SUMMARY_WATCH_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SUMMARY_WATCH_H_

#include <cstdint>
#include <string>

namespace mainstay::engine::postgres {

// Positions in the WAL.
struct SummaryFacts {
  uint64_t summarized = 0;  // 0: the summarizer is off, or has not started
  uint64_t read = 0;        // by the summarizer
  uint64_t redo = 0;        // of the last checkpoint, where it ends a summary
  uint64_t end = 0;
};

class SummaryWatch {
 public:
  static constexpr int kStuckAfter = 20;  // observations; an idle summarizer sleeps for up to 30 s

  // Call it every 15 s. Returns what is wrong, or "". `cap`: postgresql.slot_wal_cap.
  std::string Observe(const SummaryFacts& facts, uint64_t cap);

 private:
  uint64_t furthest_ = 0;  // a summarizer that fails reads the same WAL again and again
  int without_progress_ = 0;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SUMMARY_WATCH_H_
