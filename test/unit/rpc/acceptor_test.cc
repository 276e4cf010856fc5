// Connections over loopback, whose addresses 127.0.0.x stand for different clients.
#include "lib/rpc/acceptor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <mutex>

#include "lib/rpc/admin_client.h"
#include "lib/rpc/server.h"
#include "test/unit/rpc/dial.h"
#include "test/unit/rpc/fake_agent_api.h"

namespace mainstay::rpc {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

// A byte from the other side says that it was taken, the end that it was refused.
bool Taken(const UniqueFd& fd) {
  pollfd p = {fd.get(), POLLIN, 0};
  char byte = 0;
  return poll(&p, 1, 60'000) == 1 && read(fd.get(), &byte, 1) == 1;
}

bool Ended(const UniqueFd& fd) {
  pollfd p = {fd.get(), POLLRDHUP, 0};
  return poll(&p, 1, 0) == 1;
}

struct Keeper {
  explicit Keeper(Acceptor::Options options, const std::string& address = "127.0.0.1:0") {
    auto made = Acceptor::Listen(address, options);
    EXPECT_TRUE(made.ok()) << made.status();
    acceptor = *std::move(made);
    acceptor->Start([this](int, int fd) {
      EXPECT_EQ(write(fd, "!", 1), 1);
      std::lock_guard lock(mu);
      fds.emplace_back(fd);
    });
  }
  void CloseOne() {
    std::lock_guard lock(mu);
    fds.erase(fds.begin());
  }
  std::mutex mu;
  std::vector<UniqueFd> fds;
  std::unique_ptr<Acceptor> acceptor;  // last: its thread ends first
};

TEST(Acceptor, TakesSoManyAndMoreWhenSomeAreGone) {
  Keeper keeper({.most = 3, .most_from_one = 3});
  const int port = keeper.acceptor->port();
  std::vector<UniqueFd> clients;
  for (int i = 0; i < 3; ++i) {
    clients.push_back(Dial(port));
    EXPECT_TRUE(Taken(clients.back()));
  }
  EXPECT_FALSE(Taken(Dial(port)));
  EXPECT_EQ(keeper.acceptor->refused(), 1u);
  keeper.CloseOne();
  usleep(20'000);  // longer than nobody looks again
  EXPECT_TRUE(Taken(Dial(port)));
}

TEST(Acceptor, AFloodLocksOutOnlyItsOwnAddress) {
  Keeper keeper({.most = 100, .most_from_one = 2});
  const int port = keeper.acceptor->port();
  std::vector<UniqueFd> clients;
  int taken = 0;
  for (int i = 0; i < 50; ++i) {
    clients.push_back(Dial(port, "127.0.0.7"));
    taken += Taken(clients.back()) ? 1 : 0;
  }
  EXPECT_EQ(taken, 2);
  EXPECT_TRUE(Taken(Dial(port)));
}

// Members send little; who sends much loses all he has, and is taken again when his debt is paid.
TEST(Acceptor, WhoSendsTooMuchIsCutOff) {
  Keeper keeper({.burst_bytes = 100'000, .bytes_a_second = 100'000});
  const int port = keeper.acceptor->port();
  const UniqueFd modest = Dial(port), greedy = Dial(port, "127.0.0.7"), his = Dial(port, "127.0.0.7");
  EXPECT_TRUE(Taken(modest) && Taken(greedy) && Taken(his));
  const std::string text(300'000, 'x');
  EXPECT_GT(send(greedy.get(), text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT), 100'000);
  const auto bell = keeper.acceptor->TrafficCheckTrigger();
  // The end shows at once; what he sent may still lie in the kernel's buffers before it.
  for (int i = 0; i < 600 && !Ended(greedy); ++i) {
    bell();
    usleep(100'000);
  }
  EXPECT_TRUE(Ended(greedy));
  EXPECT_TRUE(Ended(his));
  EXPECT_FALSE(Ended(modest));
  bool again = false;
  for (int i = 0; i < 600 && !again; ++i) {
    again = Taken(Dial(port, "127.0.0.7"));
    usleep(100'000);
  }
  EXPECT_TRUE(again);
}

TEST(Acceptor, AWildcardIsBothFamilies) {
  for (const char* address : {"0.0.0.0:0", "[::]:0"}) {
    Keeper keeper({}, address);
    EXPECT_TRUE(Taken(Dial(keeper.acceptor->port()))) << address;
  }
}

TEST(Acceptor, SaysWhyItCannotListen) {
  Keeper keeper({});
  const auto second = Acceptor::Listen("127.0.0.1:" + std::to_string(keeper.acceptor->port()), {});
  EXPECT_EQ(second.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(second.status().message()), HasSubstr("is another agent running"));
  const auto nowhere = Acceptor::Listen("192.0.2.1:0", {});
  EXPECT_THAT(std::string(nowhere.status().message()), HasSubstr("192.0.2.1:0"));
}

// What the members call goes on while somebody opens connections and says nothing.
TEST(Acceptor, AServerIsReachedBesideAFlood) {
  FakeAgentApi port("a");
  const std::unique_ptr<Server> server = Serve(&port);
  const std::string address = server->address();
  std::vector<UniqueFd> flood;
  for (int i = 0; i < 400; ++i)
    flood.push_back(Dial(std::stoi(address.substr(address.rfind(':') + 1)), "127.0.0.7"));
  const auto status = AdminClient(address).GetStatus(false, seconds(30));
  EXPECT_TRUE(status.ok()) << status.status();
}

}  // namespace
}  // namespace mainstay::rpc
