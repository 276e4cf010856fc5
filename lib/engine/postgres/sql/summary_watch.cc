#include "lib/engine/postgres/sql/summary_watch.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace mainstay::engine::postgres {

std::string SummaryWatch::Observe(const SummaryFacts& facts, uint64_t cap) {
  const uint64_t reached = std::max(facts.summarized, facts.read);
  if (facts.summarized == 0 || reached >= facts.redo || reached > furthest_) {
    furthest_ = reached;
    without_progress_ = 0;
  } else {
    without_progress_ = std::min(without_progress_ + 1, kStuckAfter);
  }
  if (facts.summarized != 0 && facts.end > facts.summarized && facts.end - facts.summarized > cap)
    return absl::StrCat("The WAL summarizer fell behind by more than postgresql.slot_wal_cap (", cap >> 20,
                        " MB)");
  return without_progress_ < kStuckAfter ? "" : "The WAL summarizer made no progress for five minutes";
}

}  // namespace mainstay::engine::postgres
