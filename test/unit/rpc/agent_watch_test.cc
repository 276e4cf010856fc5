// Streams from real servers over loopback, to a loop of this test.
#include "lib/rpc/agent_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <deque>
#include <map>
#include <thread>

#include "lib/rpc/server.h"
#include "test/unit/rpc/fake_agent_api.h"

namespace mainstay::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

// One thread with a mailbox and timers.
class TestLoop {
 public:
  TestLoop() : thread_([this] { Run(); }) {}
  ~TestLoop() {
    Post([this] { ended_ = true; });
    thread_.join();
  }
  void Post(std::function<void()> task) {
    std::lock_guard lock(mu_);
    tasks_.push_back(std::move(task));
    changed_.notify_all();
  }
  uint64_t At(MonoTime when, std::function<void()> task) {
    std::lock_guard lock(mu_);
    timers_[++next_] = {when, std::move(task)};
    return next_;
  }
  void Cancel(uint64_t id) {
    std::lock_guard lock(mu_);
    timers_.erase(id);
  }

 private:
  void Run() {
    while (!ended_) {
      std::function<void()> task;
      {
        std::unique_lock lock(mu_);
        changed_.wait_for(lock, milliseconds(2), [this] { return !tasks_.empty(); });
        if (!tasks_.empty()) {
          task = std::move(tasks_.front());
          tasks_.pop_front();
        } else {
          for (auto it = timers_.begin(); it != timers_.end() && !task; ++it) {
            if (it->second.first > BootClock().Now()) continue;
            task = std::move(it->second.second);
            timers_.erase(it);
            break;
          }
        }
      }
      if (task) task();
    }
  }

  std::mutex mu_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;
  std::map<uint64_t, std::pair<MonoTime, std::function<void()>>> timers_;
  uint64_t next_ = 0;
  bool ended_ = false;
  std::thread thread_;
};

class Watching : public ::testing::Test {
 protected:
  void Begin(AgentWatch::Options o = {}) {
    o.post = [this](std::function<void()> f) { loop_.Post(std::move(f)); };
    o.at = [this](MonoTime when, std::function<void()> f) { return loop_.At(when, std::move(f)); };
    o.cancel = [this](uint64_t id) { loop_.Cancel(id); };
    o.interval = milliseconds(100);
    o.first_pause = milliseconds(20);
    o.max_pause = milliseconds(100);
    o.heard = [this](const std::string& a, const std::shared_ptr<const v1::Status>& s) {
      std::lock_guard lock(mu_);
      heard_[a].push_back(s->leader());
    };
    o.failed = [this](const std::string& a, const absl::Status& why) {
      std::lock_guard lock(mu_);
      failed_[a].push_back(std::string(why.message()));
    };
    watch_ = std::make_unique<AgentWatch>(std::move(o));
  }
  void TearDown() override {
    OnLoop([this] { watch_.reset(); });
  }
  void OnLoop(const std::function<void()>& task) {
    std::mutex mu;
    std::condition_variable done;
    bool ran = false;
    loop_.Post([&] {
      task();
      std::lock_guard lock(mu);
      ran = true;
      done.notify_all();
    });
    std::unique_lock lock(mu);
    done.wait(lock, [&] { return ran; });
  }
  void Watch(const std::string& address) {
    OnLoop([&] { watch_->Watch(address); });
  }
  bool Wait(const std::function<bool()>& condition) {
    const MonoTime end = BootClock().Now() + seconds(20);
    while (BootClock().Now() < end) {
      {
        std::lock_guard lock(mu_);
        if (condition()) return true;
      }
      std::this_thread::sleep_for(milliseconds(5));
    }
    return false;
  }

  std::mutex mu_;
  std::map<std::string, std::vector<std::string>> heard_, failed_;
  std::unique_ptr<AgentWatch> watch_;
  TestLoop loop_;
};

// One agent that was heard once.
class WatchingOne : public Watching {
 protected:
  void SetUp() override {
    Begin();
    Watch(server_->address());
    ASSERT_TRUE(Wait([&] { return told_.size() == 1; }));
  }
  FakeAgentApi api_{"a"};
  std::unique_ptr<Server> server_ = Serve(&api_);
  std::vector<std::string>& told_ = heard_[server_->address()];
};

TEST_F(WatchingOne, StatusesNowAndWhenTheyChange) {
  api_.Publish([](StatusView& v) { v.leader = "b"; });
  ASSERT_TRUE(Wait([&] { return told_.size() == 2; }));
  EXPECT_EQ(told_.back(), "b");
}

// A loop that has no time for all: what is old by then is not told any more.
TEST_F(WatchingOne, OnlyTheNewestWaitsForABusyLoop) {
  OnLoop([&] {
    for (const char* leader : {"b", "c", "d", "e", "f"}) {
      api_.Publish([&](StatusView& v) { v.leader = leader; });
      std::this_thread::sleep_for(milliseconds(300));  // three times the interval: each is sent
    }
  });
  ASSERT_TRUE(Wait([&] { return told_.back() == "f"; }));
  EXPECT_LE(told_.size(), 3U);
}

TEST_F(Watching, OneThatGoesAndComesBack) {
  FakeAgentApi api("a");
  auto server = Serve(&api);
  const std::string address = server->address();
  Begin();
  Watch(address);
  ASSERT_TRUE(Wait([&] { return heard_[address].size() == 1; }));
  server.reset();
  ASSERT_TRUE(Wait([&] { return !failed_[address].empty(); }));
  server = Serve(&api, address);
  ASSERT_TRUE(Wait([&] { return heard_[address].size() >= 2; }));
}

TEST_F(Watching, NobodyThereIsToldWithItsCause) {
  Begin();
  Watch("unix:/nowhere/a.sock");
  ASSERT_TRUE(Wait([&] { return failed_["unix:/nowhere/a.sock"].size() >= 3; }));
  EXPECT_THAT(failed_["unix:/nowhere/a.sock"].front(), HasSubstr("No such file"));
  OnLoop([&] { watch_->Drop("unix:/nowhere/a.sock"); });
  const size_t before = failed_["unix:/nowhere/a.sock"].size();
  std::this_thread::sleep_for(milliseconds(300));
  EXPECT_EQ(failed_["unix:/nowhere/a.sock"].size(), before);
}

TEST_F(Watching, OneThatSaysNothingIsGivenUp) {
  // Accepts connections and answers nothing.
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in at = {};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  ASSERT_EQ(bind(fd, reinterpret_cast<struct sockaddr*>(&at), sizeof at), 0);
  ASSERT_EQ(listen(fd, 8), 0);
  ASSERT_EQ(getsockname(fd, reinterpret_cast<struct sockaddr*>(&at), &size), 0);
  const std::string address = "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
  Begin({.first_status = milliseconds(200)});
  Watch(address);
  ASSERT_TRUE(Wait([&] { return !failed_[address].empty(); }));
  EXPECT_THAT(failed_[address].front(), HasSubstr("sent no status in time"));
  close(fd);
}

TEST_F(Watching, AnOldStreamIsReopenedSilently) {
  FakeAgentApi api("a");
  const auto server = Serve(&api);
  Begin({.stream_age = milliseconds(200)});
  Watch(server->address());
  ASSERT_TRUE(Wait([&] { return heard_[server->address()].size() >= 3; }));
  EXPECT_TRUE(failed_[server->address()].empty()) << failed_[server->address()].front();
}

TEST_F(Watching, ManyAreOpenedAFewAtATime) {
  std::vector<std::unique_ptr<FakeAgentApi>> ports;
  std::vector<std::unique_ptr<Server>> servers;
  Begin({.max_opening = 2});
  for (int i = 0; i < 12; ++i) {
    ports.push_back(std::make_unique<FakeAgentApi>("a"));
    servers.push_back(Serve(ports.back().get()));
    Watch(servers.back()->address());
  }
  ASSERT_TRUE(Wait([&] { return heard_.size() == 12; }));
  OnLoop([this] { watch_.reset(); });  // or each server waits a second for its stream to end
}

}  // namespace
}  // namespace mainstay::rpc
