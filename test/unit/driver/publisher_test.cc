#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "agent/driver/role_publisher.h"

namespace mainstay::agent {
namespace {

using election::Role;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): tests

// Pods with labels, an API server that can be down.
struct World {
  std::mutex mutex;
  std::condition_variable changed;
  std::map<std::string, std::string> labels;
  std::vector<std::string> calls;
  std::vector<RoleEvent> events;
  bool down = false;
  std::string forbidden;  // a pod that answers 403
  std::string pinned;     // the pod that the Service selects by name
  bool forbid_once_pinned = false;
  bool pin_times_out = false;  // the pin is set, but its answer does not come
  Duration grace{};
  int reads = 0, looks = 0;  // at the API server, and at the file
  bool hangs = false;        // removals get no answer

  template <typename Change>
  void Do(Change change) {
    std::lock_guard<std::mutex> lock(mutex);
    change();
    changed.notify_all();
  }
  template <typename Condition>
  bool Wait(Condition condition) {
    std::unique_lock<std::mutex> lock(mutex);
    return changed.wait_for(lock, 10s, condition);
  }
};

class FakePods : public PodApi {
 public:
  explicit FakePods(std::shared_ptr<World> world) : world_(std::move(world)) {}
  absl::StatusOr<std::string> GetRole(const std::string& pod, MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    ++world_->reads;
    world_->changed.notify_all();
    if (world_->down) return Refusal();
    return world_->labels[pod];
  }
  std::optional<std::string> MountedRole() override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    ++world_->looks;
    world_->changed.notify_all();
    return world_->labels["pg-0"];
  }
  absl::Status SetRole(const std::string& pod, const std::string& role, MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    if (!Called(pod, role.empty() ? "-" : "=" + role)) return absl::UnavailableError("HTTP 403");
    world_->labels[pod] = role;
    return absl::OkStatus();
  }
  absl::Status RemoveRoleLabel(const std::string& pod, const std::string& role, MonoTime) override {
    std::unique_lock<std::mutex> lock(world_->mutex);
    if (!Called(pod, "-?" + role)) return absl::UnavailableError("HTTP 403");
    world_->changed.wait_for(lock, 10s, [this] { return !world_->hangs; });
    if (world_->labels[pod] == role) world_->labels[pod].clear();
    return absl::OkStatus();
  }
  absl::Status PinService(MonoTime deadline) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    if (!Called("service", "=pg-0")) return Refusal();
    if (!world_->pinned.empty()) return absl::UnavailableError("HTTP 422");
    world_->pinned = "pg-0";
    if (world_->forbid_once_pinned) world_->forbidden = "service";
    if (!world_->pin_times_out) return absl::OkStatus();
    while (BootClock().Now() < deadline) std::this_thread::sleep_for(1ms);
    return absl::UnavailableError("no answer");
  }
  absl::Status UnpinService(MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    if (!Called("service", "=label")) return Refusal();
    world_->pinned.clear();
    return absl::OkStatus();
  }
  absl::StatusOr<Duration> GracePeriod(MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    if (world_->down) return Refusal();
    return world_->grace;
  }
  absl::Status PostEvent(const RoleEvent& event, MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->changed.notify_all();
    if (world_->down) return absl::UnavailableError("down");
    world_->events.push_back(event);
    return absl::OkStatus();
  }
  absl::StatusOr<bool> IsLeaving(const std::string& pod, MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    if (!Called(pod, "?")) return absl::UnavailableError("HTTP 403");
    return world_->labels.count(pod) == 0;
  }
  absl::Status Touch(const std::string& pod, MonoTime) override {
    std::lock_guard<std::mutex> lock(world_->mutex);
    return Called(pod, "!") ? absl::OkStatus() : absl::UnavailableError("HTTP 403");
  }
  void Interrupt() override {}

 private:
  absl::Status Refusal() const {
    return world_->down ? absl::UnavailableError("down") : absl::PermissionDeniedError("HTTP 403");
  }
  bool Called(const std::string& pod, const std::string& what) {
    world_->calls.push_back(pod + what);
    world_->changed.notify_all();
    return !world_->down && pod != world_->forbidden;
  }
  const std::shared_ptr<World> world_;
};

class Publisher : public ::testing::Test {
 protected:
  void Make(LabelPublisher::Options options) {
    options.self = "pg-0";
    options.retry_least = 5ms;
    options.retry_most = 50ms;
    publisher_ = std::make_unique<LabelPublisher>(std::make_unique<FakePods>(world_), options);
  }
  std::string Label(const std::string& pod) { return world_->labels[pod]; }

  const std::shared_ptr<World> world_ = std::make_shared<World>();
  std::unique_ptr<LabelPublisher> publisher_;
};

TEST_F(Publisher, TheOthersLoseTheLabelBeforeTheOwnOneIsSet) {
  Make({});
  world_->labels = {{"pg-0", "replica"}, {"pg-1", "primary"}, {"pg-2", "replica"}};
  publisher_->Opening({"pg-1", "pg-2"}, false);
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 3; }));
  publisher_->Publish({Role::kPrimary, 7, {"pg-1", "pg-2"}, "The lock is ours."});
  ASSERT_TRUE(world_->Wait([&] { return !world_->events.empty(); }));
  EXPECT_EQ(Label("pg-0"), "primary");
  EXPECT_EQ(Label("pg-1"), "");
  EXPECT_EQ(Label("pg-2"), "replica") << "only the label primary is taken off";
  std::lock_guard<std::mutex> lock(world_->mutex);
  ASSERT_GE(world_->calls.size(), 3U);
  const std::vector<std::string> first(world_->calls.begin(), world_->calls.begin() + 3);
  EXPECT_THAT(first, ElementsAre("pg-1-?primary", "pg-0=primary", "pg-2-?primary"));
  ASSERT_EQ(world_->events.size(), 1U);
  EXPECT_EQ(world_->events[0].reason, "BecamePrimary");
  EXPECT_THAT(world_->events[0].note, HasSubstr("epoch 7). The lock is ours."));
}

TEST_F(Publisher, TheServiceHasAMemberAllTheTimeWhenTheFormerPrimaryHandedOver) {
  Make({});
  world_->labels = {{"pg-0", "replica"}, {"pg-1", "primary"}, {"pg-2", "replica"}};
  publisher_->Opening({"pg-1", "pg-2"}, true);
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 3; }));
  EXPECT_THAT(world_->calls, ElementsAre("pg-0=primary", "pg-1-?primary", "pg-2-?primary"));
}

TEST_F(Publisher, TheServiceIsPinnedWhileTheLabelsChange) {
  Make({.self = "", .pins_service = true, .pin_lead = 1ms, .pin_hold = 1ms});
  world_->labels = {{"pg-0", "replica"}, {"pg-1", "primary"}};
  publisher_->Opening({"pg-1"}, true);
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 4; }));
  EXPECT_THAT(world_->calls, ElementsAre("service=pg-0", "pg-0=primary", "pg-1-?primary", "service=label"));
}

TEST_F(Publisher, APinWhoseRequestTimedOutIsHeldToo) {
  Make({.self = "", .pins_service = true, .pin_timeout = 1ms, .pin_hold = 1h});
  world_->pin_times_out = true;
  publisher_->Opening({"pg-1"}, true);
  publisher_->Warn("Marker", "Events are posted last in a round");
  ASSERT_TRUE(world_->Wait([&] { return !world_->events.empty(); }));
  EXPECT_THAT(world_->calls, ElementsAre("service=pg-0", "pg-0=primary", "pg-1-?primary"));
}

TEST_F(Publisher, ThePinIsHeldFromWhenTheLabelsHaveChanged) {
  constexpr Duration kHold = 100ms;
  Make({.self = "", .pins_service = true, .pin_lead = 1ms, .pin_hold = kHold});
  world_->hangs = true;
  publisher_->Opening({"pg-1"}, true);
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 3; }));
  std::this_thread::sleep_for(2 * kHold);
  const MonoTime changed = BootClock().Now();
  world_->Do([&] { world_->hangs = false; });
  ASSERT_TRUE(world_->Wait([&] { return world_->pinned.empty(); }));
  EXPECT_GE(BootClock().Now() - changed, kHold);
}

TEST_F(Publisher, ThePinOfAFormerPrimaryEndsAsSoonAsTheLabelsAreRight) {
  Make({.self = "", .pins_service = true, .pin_timeout = 1h, .pin_hold = 1h});
  world_->pinned = "pg-1";
  publisher_->Opening({"pg-1"}, false);
  ASSERT_TRUE(world_->Wait([&] { return world_->pinned.empty(); }));
  EXPECT_EQ(Label("pg-0"), "primary");
}

TEST_F(Publisher, AReplicaEndsAPinThatWasLeftBehind) {
  Make({.self = "", .pins_service = true, .recheck_after = 10ms});
  world_->pinned = "pg-1";  // it died, and an older agent leads now
  publisher_->Publish({Role::kReplica, 7, {"pg-1", "pg-2"}, ""});
  EXPECT_TRUE(world_->Wait([&] { return world_->pinned.empty(); }));
}

TEST_F(Publisher, StopLeavesNoPin) {
  Make({.self = "", .pins_service = true, .pin_hold = 1h});
  publisher_->Opening({}, true);
  ASSERT_TRUE(world_->Wait([&] { return world_->pinned == "pg-0"; }));
  publisher_->Stop(10s);
  EXPECT_EQ(world_->pinned, "");
}

TEST_F(Publisher, WithoutTheRightToPinTheLabelsMoveTheService) {
  Make({.self = "", .pins_service = true});
  world_->forbidden = "service";
  publisher_->Opening({}, true);
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 3; }));
  publisher_->Stop(10s);
  EXPECT_THAT(world_->calls, ElementsAre("service=pg-0", "pg-0=primary", "service=label"));
  EXPECT_EQ(publisher_->Problem(), "");
}

TEST_F(Publisher, APinThatCannotBeEndedIsAProblemUntilItIs) {
  Make({.self = "", .pins_service = true, .pin_lead = 1ms, .pin_hold = 1ms});
  world_->forbid_once_pinned = true;
  publisher_->Opening({}, true);
  ASSERT_TRUE(world_->Wait([&] { return std::ranges::count(world_->calls, "service=label") > 1; }));
  EXPECT_THAT(publisher_->Problem(), HasSubstr("403"));
  {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->forbidden.clear();
  }
  EXPECT_TRUE(world_->Wait([&] { return world_->pinned.empty(); }));
}

TEST_F(Publisher, OnlyAPodWithTimeToSpareDelaysItsHandover) {
  const auto delay = [this](Duration grace, bool down) {
    {
      std::lock_guard<std::mutex> lock(world_->mutex);
      world_->grace = grace;
      world_->down = down;
    }
    const auto answer = std::make_shared<std::promise<Duration>>();
    publisher_->AskHandoverDelay([answer](Duration d) { answer->set_value(d); });
    return answer->get_future().get();
  };
  Make({.self = "", .pins_service = true});
  EXPECT_EQ(delay(147s, false), 2s);
  EXPECT_EQ(delay(1s, false), 0s) << "kubectl delete --now";
  EXPECT_EQ(delay(0s, false), 0s) << "deleted by force, or only the container ends";
  EXPECT_EQ(delay(147s, true), 0s);
  Make({});
  EXPECT_EQ(delay(147s, false), 0s) << "labels alone would not be faster for it";
}

TEST_F(Publisher, FilesAreAskedForOnceWhateverTheAnswer) {
  Make({});
  world_->down = true;
  publisher_->RefreshMountedFiles();
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 1; }));
  publisher_->RefreshMountedFiles();
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() == 2; }));
  publisher_->Stop(1s);
  EXPECT_THAT(world_->calls, ElementsAre("pg-0!", "pg-0!"));
}

TEST_F(Publisher, AnOpeningThatComesToNothingIsUndone) {
  Make({.self = "", .undo = 100ms});
  publisher_->Publish({Role::kReplica, 6, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
  publisher_->Opening({"pg-1"}, false);
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
}

TEST_F(Publisher, AFormerPrimaryLeavesItsLabelToTheNextOneAndIsNoReplicaUntilClientsAreGone) {
  Make({});
  publisher_->Publish({Role::kPrimary, 6, {}, ""});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
  publisher_->Publish({Role::kReplica, 6, {"pg-1"}, "", true});
  ASSERT_TRUE(world_->Wait([&] { return world_->events.size() == 2; }));
  EXPECT_EQ(Label("pg-0"), "primary") << "one change of the Service, made by the next primary";
  publisher_->Publish({Role::kReplica, 6, {"pg-1"}, "", false});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
}

TEST_F(Publisher, AReplicaWithTheDataFromBeforeAnUpgradeHasNoLabel) {
  Make({});
  publisher_->Publish({.role = Role::kReplica, .epoch = 6});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
  publisher_->Publish({.role = Role::kReplica, .epoch = 7, .former_data = true});
  EXPECT_TRUE(world_->Wait([&] { return Label("pg-0").empty(); }));
}

TEST_F(Publisher, AFormerPrimaryWithoutASuccessorHasNoLabelAfterAWhile) {
  Make({.self = "", .leave = 50ms});
  publisher_->Publish({Role::kPrimary, 6, {}, ""});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
  publisher_->Publish({Role::kReplica, 6, {"pg-1"}, "", true});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0").empty(); }));
}

TEST_F(Publisher, AnApiServerThatIsDownIsTriedUntilItIsBack) {
  Make({});
  world_->labels = {{"pg-1", "primary"}};
  world_->down = true;
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return world_->calls.size() > 8; }));
  {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->down = false;
  }
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary" && Label("pg-1").empty(); }));
}

TEST_F(Publisher, APodThatCannotBeChangedDoesNotHoldUpTheOwnLabel) {
  Make({});
  world_->forbidden = "pg-1";
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
  ASSERT_TRUE(world_->Wait(
      [&] { return std::count(world_->calls.begin(), world_->calls.end(), "pg-1-?primary") > 3; }));
  EXPECT_THAT(publisher_->Problem(), HasSubstr("403"));
  {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->forbidden.clear();
  }
  for (const MonoTime end = BootClock().Now() + 10s;
       !publisher_->Problem().empty() && BootClock().Now() < end;)
    std::this_thread::sleep_for(5ms);
  EXPECT_EQ(publisher_->Problem(), "");
}

TEST_F(Publisher, TheNewestRoleWins) {
  Make({});
  world_->down = true;
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return !world_->calls.empty(); }));
  publisher_->Publish({Role::kReplica, 8, {"pg-1"}, ""});
  {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->down = false;
    world_->labels["pg-1"] = "primary";
  }
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
  EXPECT_EQ(Label("pg-1"), "primary") << "a replica takes nothing off anybody";
}

TEST_F(Publisher, StaleLabelsAreCorrected) {
  Make({.self = "", .recheck_after = 50ms, .recheck_all = 50ms, .repair_after = 1ms});
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
  {
    std::lock_guard<std::mutex> lock(world_->mutex);
    world_->labels["pg-1"] = "primary";  // what the old primary had asked for before it was frozen
    world_->labels["pg-0"] = "";         // somebody edited it
  }
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary" && Label("pg-1").empty(); }));
}

TEST_F(Publisher, APrimaryThatIsDeposedDuringARoundSparesItsSuccessor) {
  Make({});
  world_->hangs = true;
  publisher_->Publish({Role::kPrimary, 7, {"pg-1", "pg-2"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return !world_->calls.empty(); }));
  publisher_->Publish({Role::kReplica, 7, {"pg-1", "pg-2"}, ""});
  world_->Do([&] {
    world_->labels["pg-2"] = "primary";
    world_->hangs = false;
  });
  publisher_->Stop(10s);
  EXPECT_EQ(Label("pg-2"), "primary");
}

TEST_F(Publisher, APrimaryThatWasCutOffWritesNothingBeforeItCanKnowItsSuccessor) {
  Make({.self = "", .recheck_after = 5ms, .recheck_all = 5ms, .repair_after = 1h});
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return !world_->events.empty(); }));
  world_->Do([&] {
    world_->down = true;
    world_->calls.clear();
    world_->reads = 0;
    world_->labels = {{"pg-1", "primary"}};
  });
  ASSERT_TRUE(world_->Wait([&] { return world_->reads > 2; }));
  world_->Do([&] {
    world_->down = false;
    world_->reads = 0;
  });
  ASSERT_TRUE(world_->Wait([&] { return world_->reads == 2; }));
  EXPECT_THAT(publisher_->Problem(), HasSubstr("the label primary"));
  publisher_->Publish({Role::kReplica, 8, {"pg-1"}, ""});
  publisher_->Stop(10s);
  EXPECT_THAT(world_->calls, ElementsAre("pg-0=replica"));
}

TEST_F(Publisher, ALabelThatCannotBeReadIsAProblemUntilItCan) {
  Make({.self = "", .recheck_after = 5ms, .recheck_all = 5ms});
  publisher_->Publish({Role::kReplica, 8, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return !world_->events.empty(); }));
  const auto problem_after_reads = [&](bool down) {
    world_->Do([&] {
      world_->down = down;
      world_->reads = 0;
    });
    EXPECT_TRUE(world_->Wait([&] { return world_->reads > 3; }));
    return publisher_->Problem();
  };
  EXPECT_THAT(problem_after_reads(true), HasSubstr("cannot be read back"));
  EXPECT_EQ(problem_after_reads(false), "");
}

TEST_F(Publisher, ALostLabelIsFoundWithoutPollingTheApiServer) {
  Make({.self = "", .recheck_after = 5ms, .repair_after = 1ms});
  publisher_->Publish({Role::kPrimary, 7, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return world_->looks > 5; }));
  world_->Do([&] {
    EXPECT_EQ(world_->reads, 2) << "each pod once, after the change of role";
    world_->labels["pg-0"].clear();
  });
  EXPECT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary"; }));
}

TEST_F(Publisher, AReplicaDropsALabelPrimaryThatCameLate) {
  Make({.self = "", .recheck_after = 5ms, .recheck_all = 5ms, .repair_after = 1ms});
  publisher_->Publish({Role::kReplica, 8, {"pg-1"}, ""});
  ASSERT_TRUE(world_->Wait([&] { return world_->reads > 2; }));
  world_->Do([&] { world_->labels["pg-0"] = "primary"; });
  EXPECT_TRUE(world_->Wait([&] { return Label("pg-0") == "replica"; }));
}

TEST_F(Publisher, AStandbyLeaderTakesEitherLabelOfAHolderOffTheOthers) {
  Make({.self = "", .pins_service = true});
  world_->labels = {{"pg-1", "standby_leader"}, {"pg-2", "primary"}, {"pg-3", "replica"}};
  publisher_->Publish({Role::kStandbyLeader, 7, {"pg-0", "pg-1", "pg-2", "pg-3"}, ""});
  publisher_->Stop(10s);
  EXPECT_EQ(Label("pg-0"), "standby_leader");
  EXPECT_EQ(Label("pg-1"), "");
  EXPECT_EQ(Label("pg-2"), "") << "it died during its demotion";
  EXPECT_EQ(Label("pg-3"), "replica");
  EXPECT_EQ(std::ranges::count(world_->calls, "service=pg-0"), 0);
  ASSERT_EQ(world_->events.size(), 1U);
  EXPECT_EQ(world_->events[0].reason, "BecameStandbyLeader");
  EXPECT_FALSE(world_->events[0].warning);
}

TEST_F(Publisher, APromotionFillsThePrimarysServiceAndADemotionEmptiesIt) {
  Make({.self = "", .pins_service = true, .leave = 1h, .recheck_after = 1h, .pin_lead = 1ms, .pin_hold = 1h});
  publisher_->Publish({Role::kStandbyLeader, 7, {}, ""});
  ASSERT_TRUE(world_->Wait([&] { return world_->events.size() == 1; }));
  publisher_->Opening({}, false);
  ASSERT_TRUE(world_->Wait([&] { return Label("pg-0") == "primary" && world_->pinned == "pg-0"; }));
  publisher_->Publish({Role::kPrimary, 8, {}, ""});
  publisher_->Publish({Role::kStandbyLeader, 9, {}, "", true});
  EXPECT_TRUE(world_->Wait([&] { return Label("pg-0") == "standby_leader" && world_->pinned.empty(); }));
}

TEST_F(Publisher, APromotionThatComesToNothingLeavesAStandbyLeader) {
  Make({.self = "", .undo = 100ms});
  publisher_->Publish({Role::kStandbyLeader, 7, {}, ""});
  publisher_->Opening({}, false);
  ASSERT_TRUE(world_->Wait([&] { return std::ranges::count(world_->calls, "pg-0=primary") == 1; }));
  EXPECT_TRUE(world_->Wait([&] { return Label("pg-0") == "standby_leader"; }));
}

TEST_F(Publisher, EveryRoleRepairsAHoldersLabelThatCameLate) {
  for (const auto& [role, right] :
       {std::pair(Role::kStandbyLeader, "standby_leader"), std::pair(Role::kPrimary, "primary"),
        std::pair(Role::kReplica, "replica")}) {
    Make({.self = "", .recheck_after = 5ms, .recheck_all = 5ms, .repair_after = 1ms});
    world_->Do([&] { world_->events.clear(); });
    publisher_->Publish({role, 7, {"pg-1"}, ""});
    ASSERT_TRUE(world_->Wait([&] { return !world_->events.empty(); }));
    const std::string own = right;
    for (const std::string late : {"primary", "standby_leader"}) {
      world_->Do([&] { world_->labels = {{"pg-0", late}, {"pg-1", late}}; });
      const std::string other = own == "replica" ? late : "";
      EXPECT_TRUE(world_->Wait([&] { return Label("pg-0") == own && Label("pg-1") == other; }))
          << own << late;
    }
  }
}

TEST_F(Publisher, FencedAndUnknownHaveNoLabelAndStopSaysTheLastWord) {
  Make({});
  world_->labels = {{"pg-0", "replica"}};
  publisher_->Publish({Role::kFenced, 7, {}, ""});
  publisher_->Stop(5s);
  EXPECT_EQ(Label("pg-0"), "");
  ASSERT_EQ(world_->events.size(), 1U);
  EXPECT_TRUE(world_->events[0].warning);
}

TEST_F(Publisher, StopEndsAlsoWithTheServerDown) {
  Make({});
  world_->down = true;
  publisher_->Publish({Role::kReplica, 7, {}, ""});
  const MonoTime begin = BootClock().Now();
  publisher_->Stop(50ms);
  EXPECT_LT(BootClock().Now() - begin, 5s);
}

}  // namespace
}  // namespace mainstay::agent
