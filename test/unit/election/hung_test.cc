// A hung primary whose storage is slow is replaced only by members that are better off.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

class StalledPrimary : public ::testing::Test {
 protected:
  using ms = std::chrono::milliseconds;
  static constexpr StorageReport kQuick = {.longest = ms(5), .age = ms(100)};
  static constexpr StorageReport kThrottled = {.longest = ms(900), .age = ms(100)};

  void AddPeer(const Name& name, std::optional<StorageReport> storage) {
    PeerReport report;
    report.name = report.self.name = name;
    report.db_running = report.can_vote = true;
    report.position.lineage = 4;
    report.storage = storage;
    s_.peers.push_back({.report = report, .at = kNow});
  }
  bool Killed() {
    DbReport hung = s_.db;
    hung.verdict = Verdict::kHung;
    hung.stall = stall_;
    const std::string decided = Decided(Step(s_, hung, kNow));
    const bool killed = decided.find("primary.hung") != std::string::npos;
    EXPECT_NE(killed, decided.find("primary.slow-storage") != std::string::npos) << decided;
    return killed;
  }

  State s_ = MakePrimary(kAsync, std::nullopt);
  std::optional<StorageStall> stall_ = StorageStall{.since = kNow - ms(4000), .longest = ms(4000)};
};

TEST_F(StalledPrimary, StaysAloneUnlessOnlyItsServerIsStuck) {
  EXPECT_FALSE(Killed());
  stall_.reset();
  EXPECT_TRUE(Killed());
}

TEST_F(StalledPrimary, YieldsOnlyToAMuchFasterVolume) {
  AddPeer("a", kThrottled);
  EXPECT_FALSE(Killed());
  AddPeer("c", kQuick);
  EXPECT_TRUE(Killed());
  s_.peers.back().report.self.no_failover = true;
  EXPECT_FALSE(Killed());
}

TEST_F(StalledPrimary, StaysBesideAnIdleVolumeWhileItsOwnWorksThroughABacklog) {
  AddPeer("c", kQuick);
  stall_ = StorageStall{.since = kNow - ms(4000), .longest = ms(4000), .busy = true};
  EXPECT_FALSE(Killed());
}

TEST_F(StalledPrimary, StaysIfItAcknowledgesAloneWithASyncSet) {
  s_ = MakePrimary(kGuarded, std::nullopt);
  AddPeer("c", kQuick);
  EXPECT_FALSE(Killed());
}

TEST_F(StalledPrimary, AWriteFromBeforeTheStallProvesNothing) {
  AddPeer("a", StorageReport{.longest = ms(5), .age = ms(4500)});
  EXPECT_FALSE(Killed());
}

TEST_F(StalledPrimary, AnOlderAgentCountsAsBetterOff) {
  AddPeer("a", std::nullopt);
  EXPECT_TRUE(Killed());
}

TEST_F(StalledPrimary, StaysWhileTooFewVotersCouldFreeze) {
  Record record = *s_.view;
  record.voters = {"a", "c"};
  record.freeze = 2;
  s_.view = std::make_shared<const Record>(record);
  AddPeer("a", kQuick);
  AddPeer("c", kThrottled);
  EXPECT_FALSE(Killed());
  s_.peers.back().report.storage = kQuick;
  EXPECT_TRUE(Killed());
}

TEST_F(StalledPrimary, RenewsItsLeaseButIsFencedAtItsEnd) {
  s_.db.verdict = Verdict::kHung;
  s_.db.stall = stall_;
  EXPECT_NE(Written(Step(s_, Tick{}, s_.next_renew)), nullptr);
  EXPECT_THAT(Decided(Step(s_, Tick{}, s_.permit_until)), ::testing::HasSubstr("holder.expired"));
}

}  // namespace
}  // namespace mainstay::election
