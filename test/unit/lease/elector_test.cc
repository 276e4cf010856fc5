// Three electors in one process: one leads, at any moment
// at most one may act, and the next one comes in time.
#include "lib/lease/elector.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include "lib/lease/elector_loop.h"
#include "lib/lease/fault_store.h"
#include "lib/lease/file_store.h"
#include "lib/lease/memory_store.h"
#include "test/unit/lease/tmpfs.h"
#include "test/waits.h"

namespace mainstay::lease {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

ElectorOptions Fast(const std::string& name) {
  ElectorOptions o;
  o.cluster = "job";
  o.name = name;
  o.lease = 900ms;
  o.validity = 600ms;
  o.act = 200ms;
  o.renew = 150ms;
  o.retry = 20ms;
  o.request = 300ms;
  return o;
}

struct Member {
  explicit Member(const std::string& name, std::unique_ptr<Store> inner)
      : options(Fast(name)), store(std::move(inner), {}, 1) {}
  void Start() {
    ElectorCallbacks callbacks;
    callbacks.on_started = [this](const Permission& p) {
      started++;
      last_epoch = p.epoch();
    };
    callbacks.on_stopped = [this](const std::string& why) {
      // The promise: when this is called the permission has ended.
      if (elector->MayAct()) late_stop = true;
      stopped++;
      const std::lock_guard<std::mutex> lock(mutex);
      reason = why;
    };
    callbacks.on_decision = [](const char*, const char*, const std::string&) {};
    elector = *Elector::Create(&store, options, callbacks);
    elector->Start();
  }
  ElectorOptions options;
  FaultStore store;
  std::atomic<int> started{0}, stopped{0};
  std::atomic<int64_t> last_epoch{0};
  std::atomic<bool> late_stop{false};
  std::mutex mutex;
  std::string reason;
  std::unique_ptr<Elector> elector;  // last: ends first
};

TEST(ElectorInvariants, AViolationEndsTheTermAndIsAnError) {
  auto settings = std::make_shared<election::Settings>();
  settings->cluster = "job";
  settings->identity = "a_0_1";
  settings->self.name = "a";
  settings->database = false;
  settings->lease = settings->renew = 50ms;
  settings->validity = 1h;
  std::promise<std::string> stopped;
  ElectorCallbacks callbacks;
  // No input breaks an invariant, so make the running permission too long, on the elector's own thread.
  callbacks.on_started = [&](const Permission&) { settings->validity = 1s; };
  callbacks.on_stopped = [&](const std::string& why) { stopped.set_value(why); };
  std::future<std::string> why = stopped.get_future();
  MemoryStore store(std::make_shared<MemoryCell>());
  ElectorLoop loop(&store, Fast("a"), settings, callbacks);
  loop.Start();
  ASSERT_EQ(why.wait_for(60s), std::future_status::ready);
  EXPECT_THAT(why.get(), HasSubstr("lasts longer than one renewal allows"));
  EXPECT_TRUE(absl::IsInternal(loop.Status().error));
  EXPECT_FALSE(loop.CurrentPermission().MayAct());
  EXPECT_FALSE(loop.Stop(5s)) << "the lock is left to run out";
}

constexpr Duration kLongLease = 6s;

class ElectorTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = kTmpfsTemplate;
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    dir_ = pattern;
    for (const char* name : {"a", "b", "c"})
      members_.push_back(std::make_unique<Member>(name, *FileStore::Open(dir_)));
    sampler_ = std::thread([this] {
      while (!done_) {
        // One moment for all. A permission may be taken away between the looks, never given to two.
        const MonoTime now = BootClock().Now();
        int may = 0;
        for (const auto& m : members_) may += running_ && m->elector->MayAct(now);
        most_ = std::max<int>(most_, may);
        acts_ += may > 0;
        std::this_thread::sleep_for(200us);
      }
    });
  }
  void TearDown() override {
    done_ = true;
    sampler_.join();
    EXPECT_LE(most_, 1) << "two might act at once";
    for (const auto& m : members_) {
      EXPECT_FALSE(m->late_stop) << m->options.name;
      m->elector->Stop();
      EXPECT_EQ(m->started, m->stopped) << "each beginning has its end";
    }
    members_.clear();
    std::filesystem::remove_all(dir_);
  }
  void StartAll() {
    for (const auto& m : members_) m->Start();
    running_ = true;
  }
  // For tests that a stall of the machine must not decide.
  void UseLongLease() {
    for (const auto& m : members_) {
      m->options.lease = kLongLease;
      m->options.validity = 4s;
    }
  }
  // Waits until somebody (but `except`) may act.
  Member* WaitLeader(Duration patience, const Member* except = nullptr) {
    for (const MonoTime end = BootClock().Now() + patience; BootClock().Now() < end;
         std::this_thread::sleep_for(1ms)) {
      for (const auto& m : members_) {
        if (m.get() != except && m->elector->MayAct()) return m.get();
      }
    }
    return nullptr;
  }
  // 0: nobody may act.
  int64_t ActingEpoch() const {
    for (const auto& m : members_) {
      if (const Permission p = m->elector->CurrentPermission(); p.MayAct()) return p.epoch();
    }
    return 0;
  }
  std::string dir_;
  std::vector<std::unique_ptr<Member>> members_;
  std::atomic<bool> done_{false}, running_{false};
  std::atomic<int> most_{0}, acts_{0};
  std::thread sampler_;
};

TEST_F(ElectorTest, OneLeadsAndKeepsLeading) {
  UseLongLease();
  StartAll();
  Member* leader = WaitLeader(30s);
  ASSERT_NE(leader, nullptr);
  ASSERT_TRUE(Eventually([&] { return leader->last_epoch != 0; }));  // on_started comes after MayAct
  const int64_t epoch = leader->last_epoch;
  EXPECT_GE(epoch, 1);
  std::this_thread::sleep_for(kLongLease + 1s);
  EXPECT_TRUE(leader->elector->MayAct());
  EXPECT_EQ(leader->last_epoch, epoch);
  EXPECT_EQ(leader->started, 1);
  for (const auto& m : members_) {
    const ElectorStatus s = m->elector->Status();
    EXPECT_EQ(s.leader, leader->options.name);
    EXPECT_EQ(s.epoch, epoch);
    EXPECT_EQ(s.leading, m.get() == leader);
    EXPECT_EQ(s.problem, "");
  }
  EXPECT_STREQ(leader->elector->Status().phase, "primary");
}

TEST_F(ElectorTest, StopHandsOverAtOnceUnderAHigherEpoch) {
  UseLongLease();  // so that a slow machine's handover is told from waiting for the lease
  StartAll();
  Member* leader = WaitLeader(30s);
  ASSERT_NE(leader, nullptr);
  const MonoTime begin = BootClock().Now();
  EXPECT_TRUE(leader->elector->Stop());
  EXPECT_FALSE(leader->elector->MayAct());
  EXPECT_EQ(leader->stopped, 1);
  Member* next = WaitLeader(30s);
  ASSERT_NE(next, nullptr);
  const Duration took = BootClock().Now() - begin;
  printf("[          ] handover took %.0f ms\n", static_cast<double>(took.count()) / 1e6);
  EXPECT_LT(took, 4s) << "a released lock need not run out";
  ASSERT_TRUE(Eventually([&] { return next->last_epoch != 0; }));  // on_started comes after MayAct
  EXPECT_GT(next->last_epoch, leader->last_epoch);
}

TEST_F(ElectorTest, ALeaderThatCannotReachTheStoreStopsBeforeTheNextStarts) {
  StartAll();
  Member* leader = WaitLeader(5s);
  ASSERT_NE(leader, nullptr);
  Faults down;
  down.down = true;
  down.delay_max = 10s;
  leader->store.Set(down);
  const MonoTime begin = BootClock().Now();
  Member* next = WaitLeader(5s, leader);
  ASSERT_NE(next, nullptr);
  const Duration took = BootClock().Now() - begin;
  printf("[          ] takeover took %.0f ms of a lease of 900 ms\n",
         static_cast<double>(took.count()) / 1e6);
  EXPECT_FALSE(leader->elector->MayAct());
  EXPECT_EQ(leader->stopped, 1);
  EXPECT_LT(took, 2500ms);
  EXPECT_NE(leader->elector->Status().problem, "");
  leader->store.Set({});
  EXPECT_TRUE(Eventually([&] { return leader->elector->Status().leader == next->options.name; }, 5s));
  EXPECT_TRUE(next->elector->MayAct()) << "the old one comes back as a follower";
}

TEST_F(ElectorTest, DeletionOfTheLockNeverMakesTwo) {
  StartAll();
  int64_t epoch = 0;
  ASSERT_TRUE(Eventually([&] { return (epoch = ActingEpoch()) > 0; }, 5s));
  for (int i = 0; i < 4; ++i) {
    unlink((dir_ + "/lock.json").c_str());
    const int64_t before = epoch;
    ASSERT_TRUE(Eventually([&] { return (epoch = ActingEpoch()) > before; }, 5s))
        << "the epoch must rise over a deletion";
  }
}

TEST_F(ElectorTest, UnderFaultsAtMostOneActsAndSomebodyDoes) {
  Faults f;
  f.unknown_before = f.unknown_after = f.unknown_late = f.conflict = 0.08;
  f.stale_read = 0.05;
  f.delay = 0.3;
  f.delay_max = 60ms;
  f.late_max = 400ms;
  for (const auto& m : members_) m->store.Set(f);
  StartAll();
  std::this_thread::sleep_for(6s);
  const int before = acts_;
  std::this_thread::sleep_for(2s);
  EXPECT_GT(acts_, before) << "nobody acts";
  for (const auto& m : members_) m->store.Set({});
  EXPECT_NE(WaitLeader(5s), nullptr) << "it recovers when the faults end";
}

TEST(ElectorLife, DistinguishesDuplicateNameFromEarlierRun) {
  std::string dir = kTmpfsTemplate;
  ASSERT_NE(mkdtemp(dir.data()), nullptr);
  const auto until = [](const auto& reached) { return Eventually(reached, 5s); };
  {
    Member first("a", *FileStore::Open(dir)), second("a", *FileStore::Open(dir));
    first.Start();
    EXPECT_TRUE(until([&] { return first.elector->MayAct(); }));
    second.Start();
    EXPECT_TRUE(until([&] { return second.elector->Status().same_name; }));
    EXPECT_FALSE(second.elector->MayAct());
    EXPECT_FALSE(first.elector->Status().same_name);
    first.elector->Stop();
    EXPECT_TRUE(until([&] { return second.elector->MayAct(); }));
    EXPECT_FALSE(second.elector->Status().same_name);
  }
  std::filesystem::remove_all(dir);
}

TEST(ElectorLife, ANewcomerThatRecreatesTheLockDoesNotLowerTheEpoch) {
  std::string dir = kTmpfsTemplate;
  ASSERT_NE(mkdtemp(dir.data()), nullptr);
  {
    Member first("a", *FileStore::Open(dir)), second("b", *FileStore::Open(dir));
    first.options.min_epoch = 5000;
    first.Start();
    ASSERT_TRUE(Eventually([&] { return first.last_epoch != 0; }));
    Faults down;
    down.down = true;
    first.store.Set(down);
    ASSERT_TRUE(Eventually([&] { return first.stopped == first.started; }));
    const int64_t before = first.last_epoch;
    ASSERT_EQ(unlink((dir + "/lock.json").c_str()), 0);
    second.Start();
    ASSERT_TRUE(Eventually([&] { return second.elector->Status().leader == "b"; }));
    ASSERT_LT(second.elector->Status().epoch, before);
    first.store.Set({});
    EXPECT_TRUE(Eventually([&] { return std::max<int64_t>(first.last_epoch, second.last_epoch) > before; }));
  }
  std::filesystem::remove_all(dir);
}

TEST(ElectorProblem, AFailedWriteIsNotHiddenByTheNextRead) {
  struct ReadOnly : MemoryStore {
    using MemoryStore::MemoryStore;
    StoreAnswer Create(const Document& document, MonoTime deadline) override {
      if (allowed) return MemoryStore::Create(document, deadline);
      ++refusals;
      return {StoreOutcome::kUnknown, "", {}, "forbidden"};
    }
    std::atomic<bool> allowed{false};
    std::atomic<int> refusals{0};
  } store(std::make_shared<MemoryCell>());
  std::vector<std::string> problems, leaders;
  ElectorCallbacks callbacks;
  callbacks.on_problem = [&](const std::string& problem) { problems.push_back(problem); };
  callbacks.on_leader = [&](const std::string& leader) { leaders.push_back(leader); };
  ElectorOptions o = Fast("a");
  o.long_name = "a-pod-with-a-name-of-more-than-forty-letters.example";
  auto elector = *Elector::Create(&store, o, callbacks);
  elector->Start();
  EXPECT_TRUE(Eventually([&] { return store.refusals >= 3; }));
  EXPECT_EQ(elector->Status().problem, "forbidden");
  store.allowed = true;
  EXPECT_TRUE(Eventually([&] { return elector->MayAct(); }));
  EXPECT_TRUE(elector->Stop());
  EXPECT_THAT(problems, ::testing::ElementsAre("forbidden", ""));
  EXPECT_THAT(leaders, ::testing::ElementsAre(o.long_name, ""));
}

TEST(ElectorProblem, StopIsFalseIfTheReleaseIsRefused) {
  struct Revoked : MemoryStore {
    using MemoryStore::MemoryStore;
    StoreAnswer Update(const Document& document, const std::string& if_version, MonoTime deadline) override {
      if (allowed) return MemoryStore::Update(document, if_version, deadline);
      return {StoreOutcome::kUnknown, "", {}, "forbidden"};
    }
    std::atomic<bool> allowed{true};
  } store(std::make_shared<MemoryCell>());
  ElectorCallbacks callbacks;
  callbacks.on_stopped = [&](const std::string& why) { store.allowed = why != "stopped by its owner"; };
  callbacks.on_problem = [](const std::string&) {};
  auto elector = *Elector::Create(&store, Fast("a"), callbacks);
  elector->Start();
  ASSERT_TRUE(Eventually([&] { return elector->MayAct(); }));
  const bool released = elector->Stop();
  EXPECT_EQ(released, store.allowed) << "allowed only if a stall ended the term before Stop";
}

TEST(ElectorCreate, RefusesWhatIsUnsafe) {
  MemoryStore store(std::make_shared<MemoryCell>());
  ElectorOptions o = Fast("a");
  o.validity = o.lease;
  EXPECT_THAT(std::string(Elector::Create(&store, o, {}).status().message()),
              HasSubstr("raise election.lease to at least"));
  o = Fast("Not A Name");
  EXPECT_THAT(std::string(Elector::Create(&store, o, {}).status().message()), HasSubstr("\"Not A Name\""));
  o = Fast("a");
  o.cluster = "";
  EXPECT_FALSE(Elector::Create(&store, o, {}).ok());
  EXPECT_FALSE(Elector::Create(nullptr, Fast("a"), {}).ok());
}

TEST(ElectorLife, AloneOnMemoryWithMinEpochAndWithoutCallbacks) {
  MemoryStore store(std::make_shared<MemoryCell>());
  ElectorOptions o = Fast("a");
  o.min_epoch = 41;
  auto elector = *Elector::Create(&store, o,
                                  {.on_started = {},
                                   .on_stopped = {},
                                   .on_decision = [](const char*, const char*, const std::string&) {}});
  EXPECT_FALSE(elector->MayAct());
  EXPECT_EQ(elector->CurrentPermission().epoch(), 0);
  EXPECT_TRUE(elector->RunUntil([&] { return elector->MayAct(); }));
  EXPECT_GT(elector->CurrentPermission().epoch(), 41);
  EXPECT_FALSE(elector->MayAct()) << "after Stop never";
  EXPECT_TRUE(elector->Stop()) << "twice is fine";
}

}  // namespace
}  // namespace mainstay::lease
