// Forwards the database's log (its standard output and error) to the agent, or to the shim's standard error
// while no agent reads it.
//
// The database never blocks on its log. Unread output waits in the ring (kLogSlots chunks of static memory)
// and in up to a quarter of the pipe. The rest is dropped and counted, and the count is sent with the next
// chunk. A loop turn makes at most kLogReads reads. During a burst the pipe is not read for kLogPause after
// each turn, so a flood costs one wake-up per pause, not one per line. No file is ever written: a hung disk
// would block fencing.
//
// No allocation.
#ifndef MAINSTAY_AGENT_SHIM_LOGS_H_
#define MAINSTAY_AGENT_SHIM_LOGS_H_

#include "agent/shim/sys.h"
#include "lib/shim/wire/wire.h"

namespace mainstay::shimd {

inline constexpr int kLogSlots = 8;
inline constexpr int kLogReads = 8;
inline constexpr int64_t kLogPause = 2 * kMilli;
inline constexpr int64_t kLogRetry = 20 * kMilli;  // while standard error is full

// The payload of one frame, while it is being filled.
struct LogSlot {
  shim::wire::LogChunk head;  // directly in front of data: sent as one
  char data[shim::wire::kMaxLogChunk];
  size_t size = 0;  // of data
  size_t done = 0;  // bytes already written to standard error
};

// First in, first out.
class LogRing {
 public:
  // Returns space for at least one byte, or null if the ring is full.
  char* Room(size_t* size);
  void Filled(size_t size);                  // bytes written to the space from Room()
  void Lost(const char* data, size_t size);  // counts bytes that did not fit
  // The oldest chunk, or null if there is none. Call Pop() once it is sent.
  LogSlot* Front();
  void Pop();
  bool empty() const { return count_ == 0 && lost_bytes_ == 0; }

 private:
  LogSlot* Open();  // a fresh slot at the end; null: full

  LogSlot slots_[kLogSlots];
  int first_ = 0, count_ = 0;
  uint64_t lost_bytes_ = 0;  // since the last slot was begun
  uint32_t lost_lines_ = 0;
};

// What our own standard error is, and so how it can be written to without waiting.
enum class ErrorOutput : uint8_t { kNone, kPipe, kSocket };
ErrorOutput KindOfErrorOutput();
// Returns the number of bytes written; 0 if the write would block.
size_t WriteError(ErrorOutput kind, const char* data, size_t size);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_LOGS_H_
