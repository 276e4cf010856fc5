#include "lib/health/queue_judge.h"

#include <gtest/gtest.h>

namespace mainstay::health {
namespace {

// Samples of 5 s. Returns the first trouble.
QueueTrouble Play(QueueJudge* judge, int samples, Flow flow, bool has_consumers = true) {
  flow.seconds = 5;
  for (int i = 0; i < samples; ++i) {
    judge->Add(flow, {.messages = 100, .has_consumers = has_consumers});
    if (judge->Judge().trouble != QueueTrouble::kNone) break;
  }
  return judge->Judge().trouble;
}

constexpr Flow kServed{.arrived = 20, .delivered = 20, .finished = 20},
    kUnserved{.arrived = 20, .growth = 20};

TEST(QueueJudge, AParkingQueueAndAnHourlyConsumerAreNoTrouble) {
  QueueJudge judge;
  for (int hour = 0; hour < 3; ++hour) {
    EXPECT_EQ(Play(&judge, 660, kUnserved, false), QueueTrouble::kNone);
    EXPECT_EQ(Play(&judge, 60, kServed), QueueTrouble::kNone);
  }
}

TEST(QueueJudge, ConsumersMayRestartButNotStayAway) {
  QueueJudge judge;
  Play(&judge, 12, kServed);
  EXPECT_EQ(Play(&judge, 4, kUnserved, false), QueueTrouble::kNone);
  EXPECT_EQ(Play(&judge, 12, {.arrived = 20, .delivered = 20, .redelivered = 20, .finished = 20}),
            QueueTrouble::kNone);
  EXPECT_EQ(Play(&judge, 5, kUnserved, false), QueueTrouble::kDeserted);
  EXPECT_EQ(Play(&judge, 1, kServed), QueueTrouble::kNone);
}

TEST(QueueJudge, ABatchOfLongJobsIsNoTrouble) {
  QueueJudge judge;
  Play(&judge, 1, {.arrived = 500, .delivered = 1, .growth = 500});
  for (int job = 0; job < 5; ++job) {
    EXPECT_EQ(Play(&judge, 120, {}), QueueTrouble::kNone);
    EXPECT_EQ(Play(&judge, 1, {.delivered = 1, .finished = 1}), QueueTrouble::kNone);
  }
  EXPECT_EQ(Play(&judge, 30, kUnserved), QueueTrouble::kNone);
}

TEST(QueueJudge, ConsumersThatHaveNeverAcknowledgedGetTenMinutes) {
  QueueJudge judge;
  EXPECT_EQ(Play(&judge, 119, kUnserved), QueueTrouble::kNone);
  EXPECT_EQ(Play(&judge, 1, kUnserved), QueueTrouble::kStuck);
}

TEST(QueueJudge, ConsumersThatHangAreStuckAlsoIfTheTroubleBeganWithAcknowledgements) {
  QueueJudge judge;
  const auto add = [&judge](int samples, double finished) {
    for (int i = 0; i < samples; ++i)
      judge.Add(
          {.seconds = 5, .arrived = 20, .delivered = finished, .finished = finished, .growth = 20 - finished},
          {.messages = 100, .has_consumers = true});
    return judge.Judge();
  };
  add(12, 20);
  add(1, 4);  // they hang one second into this sample
  const QueueJudge::Finding hung = add(5, 0);
  EXPECT_EQ(hung.trouble, QueueTrouble::kStuck);
  EXPECT_EQ(hung.flow.seconds, 25);
  EXPECT_EQ(hung.flow.finished, 0);
  EXPECT_EQ(add(12, 1).trouble, QueueTrouble::kSlow);
  EXPECT_EQ(add(6, 0).trouble, QueueTrouble::kSlow) << "a pause between slow jobs";
  EXPECT_EQ(add(12, 0).trouble, QueueTrouble::kStuck);
}

TEST(QueueJudge, JobsThatAreDueInFiveMinutesAreNoTrouble) {
  constexpr Flow kHeld{.arrived = 20, .delivered = 20, .growth = 20};
  QueueJudge judge;
  for (int burst = 0; burst < 3; ++burst) {
    EXPECT_EQ(Play(&judge, 60, kHeld), QueueTrouble::kNone);
    EXPECT_EQ(Play(&judge, 60, {.finished = 20, .growth = -20}), QueueTrouble::kNone);
  }
  EXPECT_EQ(Play(&judge, 130, kHeld), QueueTrouble::kStuck);
}

TEST(QueueJudge, ConsumersThatAreStartedOnDemandAreNoTrouble) {
  QueueJudge judge;
  for (int day = 0; day < 3; ++day) {
    EXPECT_EQ(Play(&judge, 2000, {}, false), QueueTrouble::kNone);
    EXPECT_EQ(Play(&judge, 12, kUnserved, false), QueueTrouble::kNone);
    EXPECT_EQ(Play(&judge, 100, kServed), QueueTrouble::kNone);
  }
}

TEST(QueueJudge, AnUpperBoundDoesNotBecomeTheUsualRate) {
  QueueJudge judge;
  Play(&judge, 12, kServed);
  Play(&judge, 1, {.arrived = 20, .delivered = 1e7, .finished = 1e7, .exact = false});
  EXPECT_EQ(Play(&judge, 12, {.arrived = 200, .delivered = 20, .finished = 20, .growth = 180}),
            QueueTrouble::kNone);
}

}  // namespace
}  // namespace mainstay::health
