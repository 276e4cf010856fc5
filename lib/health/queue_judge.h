// Judges a queue by its consumers' work: messages keep arriving, and are they still finished? A queue's length says
// nothing, since a batch job fills it on purpose and a parking queue has no consumer. No I/O and no clock.
#ifndef MAINSTAY_LIB_HEALTH_QUEUE_JUDGE_H_
#define MAINSTAY_LIB_HEALTH_QUEUE_JUDGE_H_

#include <cstdint>

namespace mainstay::health {

// What happened between two readings of the server's counters, or the sum of several such samples.
struct Flow {
  double seconds = 0;
  double arrived = 0;
  double delivered = 0;    // to be acknowledged
  double redelivered = 0;  // among them
  double finished = 0;     // acknowledged, or taken without acknowledgement
  double growth = 0;       // of the queue
  bool exact = true;       // false: `delivered` to `finished` are only upper bounds
};

struct QueueState {
  int64_t messages = 0;
  bool has_consumers = false;
  bool full = false;  // at a limit of its length
};

enum class QueueTrouble : uint8_t {
  kNone,
  kRedelivers,  // the same messages come back again and again
  kDeserted,    // it had consumers for most of the time, and has none
  kFull,        // most new messages find no room
  kRejects,     // consumers take messages, which then leave the queue unacknowledged
  kStuck,       // consumers acknowledge nothing
  kSlow         // they finish a quarter of the usual, and of what arrives
};

class QueueJudge {
 public:
  struct Finding {
    QueueTrouble trouble = QueueTrouble::kNone;
    Flow flow;  // since the trouble began
  };

  void Add(const Flow& sample, const QueueState& state);
  Finding Judge() const;
  double usual_rate() const { return usual_.seconds > 0 ? usual_.finished / usual_.seconds : 0; }

 private:
  struct Streak {
    Flow total;
    int signs = 0;     // samples that showed the trouble
    double quiet = 0;  // seconds since the last of them

    void Add(const Flow& sample, bool sign, double patience);
    bool Lasts() const;
  };

  void Learn(const Flow& flow);

  Streak redelivers_, deserted_, full_, behind_;
  Flow usual_;
  Flow since_finished_;      // the samples after the last one in which a message was finished
  double attendance_ = 0;    // seconds with consumers, less those without
  double longest_hold_ = 0;  // seconds for which consumers have kept all messages before they finished them
  QueueState state_;
};

}  // namespace mainstay::health

#endif  // MAINSTAY_LIB_HEALTH_QUEUE_JUDGE_H_
