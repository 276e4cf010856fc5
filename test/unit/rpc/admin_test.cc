// What administrators ask of an agent, over a real connection.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/rpc/admin_client.h"
#include "lib/rpc/admin_forward.h"
#include "test/unit/rpc/agent.h"

namespace mainstay::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

AdminCommand Command(AdminVerb verb, const std::string& id, const std::string& target = "") {
  AdminCommand c;
  c.verb = verb;
  c.id = id;
  c.target = target;
  return c;
}

TEST(Admin, EveryVerbArrivesAsItself) {
  Agent a("a");
  AdminClient client(a.server->address());
  for (int i = 0; i <= static_cast<int>(AdminVerb::kBroker); ++i) {
    AdminCommand c = Command(static_cast<AdminVerb>(i), "id-0000" + std::to_string(i));
    c.target = c.verb == AdminVerb::kForget || c.verb == AdminVerb::kSwitchover ? "b" : "";
    c.accept_loss = c.verb == AdminVerb::kFailover;
    c.durability = election::Durability::kStrict;
    c.task = BrokerTask::kEnableFlags;
    c.definitions = "{}";
    const auto reply = client.Call(c, {}, seconds(5));
    ASSERT_TRUE(reply.ok()) << ToString(c.verb) << reply.status();
    EXPECT_EQ(reply->status(), v1::ADMIN_STATUS_DONE);
    EXPECT_EQ(reply->member(), "a");
    const auto commands = a.api.commands();
    ASSERT_EQ(commands.size(), static_cast<size_t>(i) + 1);
    EXPECT_EQ(commands.back().verb, c.verb);
    EXPECT_EQ(commands.back().accept_loss, c.accept_loss);
    if (c.verb == AdminVerb::kSetDurability) {
      EXPECT_EQ(commands.back().durability, election::Durability::kStrict);
    }
    if (c.verb == AdminVerb::kBroker) {
      EXPECT_EQ(commands.back().task, BrokerTask::kEnableFlags);
      EXPECT_EQ(commands.back().definitions, "{}");
    }
    EXPECT_GT(commands.back().deadline, BootClock().Now());
  }
  std::lock_guard lock(a.mu);
  EXPECT_EQ(a.calls.size(), 36u);  // before and after each
  EXPECT_TRUE(a.calls[0].started);
  EXPECT_FALSE(a.calls[1].started);
  EXPECT_EQ(a.calls[0].method, "/mainstay.v1.Agent/Switchover");
}

// As a coordinator asks.
TEST(Admin, BackupsAndRestoresArriveWhole) {
  Agent a("a");
  AdminForward forward(SameTls(nullptr));
  const auto call = [&](AdminCommand command) {
    command.id = absl::StrCat("id-0000-", ToString(command.verb));
    std::promise<absl::StatusOr<AdminAnswer>> done;
    forward.Call(a.server->address(), command, {}, seconds(5), [&](auto answer) { done.set_value(answer); });
    const auto answer = done.get_future().get();
    EXPECT_TRUE(answer.ok()) << ToString(command.verb) << answer.status();
    return a.api.commands().back();
  };
  AdminCommand c;
  c.verb = AdminVerb::kBackup;
  EXPECT_EQ(call(c).verb, AdminVerb::kBackup);
  c.verb = AdminVerb::kPrepareRestore;
  c.time_ms = 1798000000123;
  c.backup = "20261224t001500z_7f3a";
  EXPECT_EQ(call(c).time_ms, c.time_ms);
  EXPECT_EQ(a.api.commands().back().backup, c.backup);
  c.verb = AdminVerb::kRestoreData;
  c.job = "id-0000-prepare-restore";
  EXPECT_EQ(call(c).job, c.job);
  c.verb = AdminVerb::kEndBackupJob;
  EXPECT_EQ(call(c).job, c.job);
}

// As a primary asks its standby for a backup.
TEST(Admin, TheBlockingClientSendsTheSameFields) {
  Agent a("a");
  AdminClient client(a.server->address());
  AdminCommand c = Command(AdminVerb::kBackup, "backup-01");
  c.order = {"an-archive", true, 7};
  ASSERT_TRUE(client.Call(c, {}, seconds(5)).ok());
  EXPECT_EQ(a.api.commands().back().order.archive, "an-archive");
  EXPECT_EQ(a.api.commands().back().order.storage, 7u);
  c = Command(AdminVerb::kRestoreData, "restore-01");
  c.job = "prepare-01";
  ASSERT_TRUE(client.Call(c, {}, seconds(5)).ok());
  EXPECT_EQ(a.api.commands().back().job, c.job);
}

TEST(Admin, TheSameIdIsDoneOnce) {
  Agent a("a");
  AdminClient client(a.server->address());
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(client.Call(Command(AdminVerb::kPause, "same-id-1"), {}, seconds(5)).ok());
  EXPECT_EQ(a.api.commands().size(), 1u);
  EXPECT_EQ(client.Call(Command(AdminVerb::kResume, "same-id-1"), {}, seconds(5)).status().code(),
            absl::StatusCode::kInvalidArgument);
}

TEST(Admin, ADryRunsAnswerIsNotTakenForThePromotions) {
  Agent a("a");
  AdminClient client(a.server->address());
  AdminCommand command = Command(AdminVerb::kPromote, "same-id-1");
  command.dry_run = true;
  EXPECT_TRUE(client.Call(command, {}, seconds(5)).ok());
  command.dry_run = false;
  EXPECT_EQ(client.Call(command, {}, seconds(5)).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(Admin, ARefusalIsReplayedAndANewIdIsANewAttempt) {
  Agent a("a");
  a.api.on_submit = [](const AdminCommand&, const std::function<void(AdminAnswer)>& done) {
    done({election::AdminStatus::kRefused, "not now"});
  };
  AdminClient client(a.server->address());
  for (const char* id : {"attempt-1", "attempt-1", "attempt-2"}) {
    const auto reply = client.Call(Command(AdminVerb::kPause, id), {}, seconds(5));
    ASSERT_TRUE(reply.ok()) << reply.status();
    EXPECT_EQ(reply->status(), v1::ADMIN_STATUS_REFUSED);
    EXPECT_EQ(reply->message(), "not now");
  }
  EXPECT_EQ(a.api.commands().size(), 2u);
}

TEST(Admin, ExpectationsAreChecked) {
  Agent a("a");
  a.api.Publish([](StatusView& v) {
    v.leader = "a";
    v.epoch = 7;
  });
  AdminClient client(a.server->address());
  v1::RequestMeta meta;
  meta.set_expected_leader("b");
  auto reply = client.Call(Command(AdminVerb::kSwitchover, "expect-01"), meta, seconds(5));
  EXPECT_EQ(reply->status(), v1::ADMIN_STATUS_REFUSED);
  EXPECT_THAT(reply->message(), HasSubstr("expected b to be the primary"));
  meta.set_expected_leader("a");
  meta.set_expected_epoch(6);
  EXPECT_EQ(client.Call(Command(AdminVerb::kSwitchover, "expect-02"), meta, seconds(5))->status(),
            v1::ADMIN_STATUS_REFUSED);
  meta.set_expected_epoch(7);
  EXPECT_EQ(client.Call(Command(AdminVerb::kSwitchover, "expect-03"), meta, seconds(5))->status(),
            v1::ADMIN_STATUS_DONE);
}

TEST(Admin, BadRequestsNeverReachTheLoop) {
  Agent a("a");
  AdminClient client(a.server->address());
  EXPECT_EQ(client.Call(Command(AdminVerb::kPause, "short"), {}, seconds(5)).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(client.Call(Command(AdminVerb::kSwitchover, "bad-00001", "B\n"), {}, seconds(5)).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(client.Call(Command(AdminVerb::kForget, "bad-00002", ""), {}, seconds(5)).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(client.Call(Command(AdminVerb::kRestart, "bad-00003", "b"), {}, seconds(5)).status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_TRUE(a.api.commands().empty());
}

TEST(Admin, ALateAnswerAfterTheCallersDeadlineHarmsNobody) {
  Agent a("a");
  std::function<void(AdminAnswer)> kept;
  a.api.on_submit = [&](const AdminCommand&, std::function<void(AdminAnswer)> done) {
    kept = std::move(done);
  };
  AdminClient client(a.server->address());
  EXPECT_EQ(client.Call(Command(AdminVerb::kPause, "late-0001"), {}, milliseconds(200)).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  kept({election::AdminStatus::kDone, "late"});
  const auto again =
      client.Call(Command(AdminVerb::kPause, "late-0001"), {}, seconds(5));  // who asks again learns it
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again->message(), "late");
}

TEST(Admin, WatchTellsChanges) {
  Agent a("a");
  AdminClient client(a.server->address());
  std::thread publisher([&] {
    for (int i = 1; i <= 3; ++i) {
      std::this_thread::sleep_for(milliseconds(150));
      a.api.Publish([i](StatusView& v) { v.epoch = i; });
    }
  });
  int64_t last = -1;
  const absl::Status end = client.Watch(false, milliseconds(100), seconds(10), [&](const v1::Status& s) {
    EXPECT_GE(s.epoch(), last);
    last = s.epoch();
    return last < 3;
  });
  publisher.join();
  EXPECT_EQ(last, 3);
  EXPECT_EQ(end.code(), absl::StatusCode::kCancelled);
  for (int i = 0; i < 100 && a.api.subscribers() > 0; ++i) std::this_thread::sleep_for(milliseconds(20));
  EXPECT_EQ(a.api.subscribers(), 0u);
}

TEST(Admin, TheServersEndEndsWatchers) {
  auto a = std::make_unique<Agent>("a");
  AdminClient client(a->server->address());
  std::promise<void> first;
  std::atomic<bool> told{false};
  std::thread watcher([&] {
    client
        .Watch(false, milliseconds(100), seconds(60),
               [&](const v1::Status&) {
                 if (!told.exchange(true)) first.set_value();
                 return true;
               })
        .IgnoreError();
  });
  first.get_future().wait();
  const MonoTime began = BootClock().Now();
  a->server.reset();
  watcher.join();
  EXPECT_LT(BootClock().Now() - began, seconds(4));
}

TEST(Admin, SeveralStatusesAtOnce) {
  Agent a("a");
  Agent b("b");
  const auto all = GetStatuses({a.server->address(), "127.0.0.1:1", b.server->address()}, false, seconds(2));
  ASSERT_EQ(all.size(), 3u);
  EXPECT_EQ(all[0]->member(), "a");
  EXPECT_FALSE(all[1].ok());
  EXPECT_EQ(all[2]->member(), "b");
}

}  // namespace
}  // namespace mainstay::rpc
