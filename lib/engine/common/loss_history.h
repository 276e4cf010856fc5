// The writes that a member lost in failovers since its agent started: the latest losses and the totals.
//
//   history.Add(loss);          // numbers it
//   history.Fill(&details);
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_LOSS_HISTORY_H_
#define MAINSTAY_LIB_ENGINE_COMMON_LOSS_HISTORY_H_

#include <cstdint>
#include <mutex>
#include <vector>

#include "lib/engine/engine.h"

namespace mainstay::engine {

class LossHistory {
 public:
  static constexpr size_t kMaxEntries = 8;

  void Add(Loss loss);
  void Fill(Details* out) const;

 private:
  mutable std::mutex mutex_;
  std::vector<Loss> newest_;
  uint64_t count_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_LOSS_HISTORY_H_
