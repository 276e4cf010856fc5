// What agents ask of each other, over a real connection.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "lib/rpc/peer_client.h"
#include "test/unit/rpc/agent.h"

namespace mainstay::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

PeerClient::Options Direct(const std::string& cluster = "demo") {
  return {.cluster = cluster, .post = [](const std::function<void()>& f) { f(); }};
}

election::PeerReport Report() {
  election::PeerReport r;
  r.name = r.self.name = "a";
  r.record_epoch = 4;
  return r;
}

absl::StatusOr<election::PeerReport> Exchange(PeerClient& peers, const std::string& address,
                                              Duration timeout) {
  std::promise<absl::StatusOr<election::PeerReport>> done;
  peers.Report(address, Report(), timeout,
               [&](absl::StatusOr<election::PeerReport> r) { done.set_value(std::move(r)); });
  return done.get_future().get();
}

TEST(Peers, ExchangeFreezeAndPromise) {
  Agent b("b");
  PeerClient peers(Direct());
  const auto report = Exchange(peers, b.server->address(), seconds(5));
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->name, "b");
  EXPECT_EQ(report->record_epoch, 5);
  std::promise<absl::StatusOr<election::FreezeAnswered>> frozen;
  peers.Freeze(b.server->address(), {.ask = 9, .from = "a", .epoch = 6}, seconds(5),
               [&](auto r) { frozen.set_value(std::move(r)); });
  const auto f = frozen.get_future().get();
  ASSERT_TRUE(f.ok()) << f.status();
  EXPECT_EQ(f->ask, 9u);
  EXPECT_EQ(f->position.offset, 0x5000060u);
  EXPECT_THAT(f->known, ::testing::ElementsAre("a", "b"));
  std::promise<absl::StatusOr<election::PromiseAnswered>> promised;
  peers.Promise(b.server->address(), {.ask = 10, .from = "a", .epoch = 6}, seconds(5),
                [&](auto r) { promised.set_value(std::move(r)); });
  EXPECT_TRUE(promised.get_future().get()->promised);
}

TEST(Peers, AnotherClusterIsRefused) {
  Agent b("b");
  PeerClient peers(Direct("other"));
  const auto r = Exchange(peers, b.server->address(), seconds(5));
  EXPECT_EQ(r.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(r.status().message()), HasSubstr("another one"));
}

TEST(Peers, ACopyOfTheClusterIsRefusedAndNamed) {
  Agent b("b");
  PeerClient::Options options = Direct();
  options.home = "db/demo";
  PeerClient own(options);
  EXPECT_TRUE(Exchange(own, b.server->address(), seconds(5)).ok());
  options.home = "staging/demo";
  PeerClient copy(options);
  const absl::Status refused = Exchange(copy, b.server->address(), seconds(5)).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.message()),
              ::testing::AllOf(HasSubstr("db/demo"), HasSubstr("staging/demo")));
  std::promise<absl::StatusOr<election::FreezeAnswered>> frozen;
  copy.Freeze(b.server->address(), {.ask = 9, .from = "a", .epoch = 6}, seconds(5),
              [&](auto r) { frozen.set_value(std::move(r)); });
  EXPECT_EQ(frozen.get_future().get().status().code(), absl::StatusCode::kFailedPrecondition);
}

absl::StatusOr<std::string> AskFacts(PeerClient& peers, const std::string& address) {
  std::promise<absl::StatusOr<std::string>> done;
  peers.BrokerFacts(address, "a", seconds(5), [&](auto r) { done.set_value(std::move(r)); });
  return done.get_future().get();
}

TEST(Peers, FactsOfABrokerComeAsTheyAreOrNotAtAll) {
  Agent b("b");
  PeerClient peers(Direct()), others(Direct("other"));
  EXPECT_EQ(AskFacts(peers, b.server->address()).status().code(), absl::StatusCode::kUnavailable);
  b.api.SetFacts("{\"v\":1}");
  const auto facts = AskFacts(peers, b.server->address());
  ASSERT_TRUE(facts.ok()) << facts.status();
  EXPECT_EQ(*facts, "{\"v\":1}");
  EXPECT_EQ(AskFacts(others, b.server->address()).status().code(), absl::StatusCode::kFailedPrecondition);
  b.api.SetFacts(std::string(64 * 1024 + 1, 'x'));
  EXPECT_EQ(AskFacts(peers, b.server->address()).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(Peers, AMuteAgentCostsTheTimeoutAndNoMore) {
  Agent b("b");
  b.api.silent = true;
  PeerClient peers(Direct());
  const MonoTime began = BootClock().Now();
  EXPECT_EQ(Exchange(peers, b.server->address(), milliseconds(300)).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  EXPECT_LT(BootClock().Now() - began, seconds(2));
}

TEST(Peers, NobodyThereIsKnownAtOnceAndAReturnWithinASecondOrTwo) {
  std::string address;
  {
    Agent b("b");
    address = b.server->address();
  }
  PeerClient peers(Direct());
  MonoTime began = BootClock().Now();
  EXPECT_EQ(Exchange(peers, address, seconds(5)).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_LT(BootClock().Now() - began, seconds(2));
  for (int i = 0; i < 10; ++i) {  // the back-off grows
    Exchange(peers, address, seconds(5)).IgnoreError();
    std::this_thread::sleep_for(milliseconds(100));
  }
  Agent again("b", address);
  began = BootClock().Now();
  while (!Exchange(peers, address, milliseconds(500)).ok()) {
    ASSERT_LT(BootClock().Now() - began, seconds(5));
    std::this_thread::sleep_for(milliseconds(20));
  }
  EXPECT_LT(BootClock().Now() - began, milliseconds(2500));
}

TEST(Peers, CallsAreBoundedAndAllAreAnsweredWhenTheClientGoes) {
  Agent b("b");
  b.api.silent = true;
  std::atomic<int> cancelled{0};
  std::atomic<int> refused{0};
  {
    PeerClient peers(Direct());
    for (int i = 0; i < kMaxCallsPerPeer + 3; ++i) {
      peers.Report(b.server->address(), Report(), seconds(60),
                   [&](const absl::StatusOr<election::PeerReport>& r) {
                     absl::IsResourceExhausted(r.status()) ? ++refused : ++cancelled;
                   });
    }
    EXPECT_EQ(refused.load(), 3);
    peers.Keep({});  // running calls keep their channel
  }
  EXPECT_EQ(cancelled.load(), kMaxCallsPerPeer);
}

// The thread that runs an answer's callback may hold the last channel of the process, which ends that thread.
TEST(Peers, TheLastClientOfAProcessGoesRightAfterItsAnswer) {
  for (int i = 0; i < 300; ++i) {
    PeerClient peers(Direct());
    EXPECT_EQ(Exchange(peers, "unix:/nobody/there", seconds(5)).status().code(),
              absl::StatusCode::kUnavailable);
  }
}

}  // namespace
}  // namespace mainstay::rpc
