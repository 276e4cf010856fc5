// The engine's Redis client against a scripted server, and the rules for TLS between members.
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/member_links.h"
#include "lib/engine/redis/tls_check.h"
#include "lib/net/listener.h"

namespace mainstay::engine::redis {
namespace {

MonoTime Far() { return BootClock().Now() + std::chrono::seconds(30); }
MonoTime Near() { return BootClock().Now() + std::chrono::milliseconds(20); }

class RedisLinks : public testing::Test {
 protected:
  RedisLinks() { std::filesystem::create_directories(dir_); }
  ~RedisLinks() override { std::filesystem::remove_all(dir_); }
  std::string Put(const std::string& name, const std::string& text) {
    EXPECT_TRUE(AtomicWriteFile(dir_ + "/" + name, text).ok());
    return dir_ + "/" + name;
  }

  const std::string dir_ = absl::StrCat(testing::TempDir(), "redis-links-", getpid());
};

// The parameter: over a unix socket.
class RedisConnection : public RedisLinks, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    listener_ = net::Listener::Open(GetParam() ? "unix:" + dir_ + "/s" : "127.0.0.1:0", 8).value();
    at_ = {GetParam() ? dir_ + "/s" : "", "127.0.0.1", listener_->port()};
    ASSERT_TRUE(client_.Connect(at_, Far()).ok());
    pollfd waiting{listener_->fd(), POLLIN, 0};
    ASSERT_EQ(poll(&waiting, 1, 30000), 1);
    listener_->Accept(1, [this](UniqueFd fd, const net::Address&) { server_ = std::move(fd); });
  }
  void Answer(absl::string_view bytes) {
    ASSERT_GT(send(server_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL), 0);
  }

  std::unique_ptr<net::Listener> listener_;
  Endpoint at_;
  Canceller canceller_;
  Connection client_{&canceller_};
  UniqueFd server_;
};
INSTANTIATE_TEST_SUITE_P(, RedisConnection, testing::Bool());

TEST_P(RedisConnection, LostAndRefusedAreUnavailable) {
  server_.reset();
  listener_.reset();
  EXPECT_TRUE(absl::IsUnavailable(client_.Call({"PING"}, Far()).status()));
  EXPECT_TRUE(absl::IsUnavailable(client_.Connect(at_, Far())));
  EXPECT_FALSE(client_.open());
}

TEST_P(RedisConnection, AnUnknownOutcomeCloses) {
  EXPECT_TRUE(absl::IsDeadlineExceeded(client_.Call({"PING"}, Near()).status()));
  EXPECT_FALSE(client_.open());
}

TEST_P(RedisConnection, AHalfSentCommandCloses) {
  EXPECT_TRUE(absl::IsDeadlineExceeded(client_.Send({{std::string(64 << 20, 'x')}}, Near())));
  EXPECT_FALSE(client_.open());
}

TEST_P(RedisConnection, LateRepliesAreAllReceived) {
  ASSERT_TRUE(client_.Send({{"A"}, {"B"}}, Far()).ok());
  Answer("+a\r\n+b");
  EXPECT_TRUE(absl::IsDeadlineExceeded(client_.Receive(Near()).status()));
  Answer("c\r\n");
  const std::vector<Reply> replies = client_.Receive(Far()).value();
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_EQ(replies[1].text, "bc");
}

TEST_P(RedisConnection, ARefusalBeforeTheFirstCommandIsRead) {
  Answer("-ERR max number of clients reached\r\n");
  server_.reset();
  EXPECT_TRUE(IsOutOfConnections(client_.Call({"PING"}, Far()).status()));
}

TEST_P(RedisConnection, ACancellationEndsTheWait) {
  std::thread other([this] {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    canceller_.Cancel();
  });
  EXPECT_TRUE(absl::IsCancelled(client_.Call({"PING"}, Far()).status()));
  EXPECT_FALSE(client_.open());
  other.join();
}

TEST_F(RedisLinks, AnUnknownRouteIsNotPlainText) {
  EXPECT_EQ(LoadTlsRoutes(dir_ + "/data").value().PortFor({"c", 1}).value(), 0);
  TlsRoutes routes{{"ca", "cert", "key"}, {{"a", {"a:1", 2, 2}}, {"b", {"b:1", 0, 2}}}};
  ASSERT_TRUE(SaveTlsRoutes(dir_ + "/data", routes).ok());
  EXPECT_EQ(LoadTlsRoutes(dir_ + "/data").value(), routes);
  EXPECT_EQ(routes.PortFor({"a", 1}).value(), 2);
  EXPECT_EQ(routes.PortFor({"b", 1}).value(), 0);
  EXPECT_FALSE(routes.PortFor({"c", 1}).ok());
  routes.required = true;
  EXPECT_FALSE(routes.PortFor({"b", 1}).ok());
}

TEST_F(RedisLinks, OnlyANewClusterBeganWithTls) {
  const std::string id = NewClusterId(true);
  EXPECT_TRUE(BeganWithTls(id));
  EXPECT_TRUE(ParseReplicationUser(FormatReplicationUser({id, 1})).has_value());
  EXPECT_EQ(id.size(), NewClusterId(false).size()) << "archives know a Redis by that";
  EXPECT_FALSE(BeganWithTls("0123456789abcdef"));
}

TEST_F(RedisLinks, TheKeyIsNeededOnlyForClientCertificates) {
  NamedValues values = {{"tls-cert-file", "cert"}, {"tls-key-file", "key"}, {"tls-auth-clients", "no"}};
  EXPECT_FALSE(ClientFilesOf(values, dir_).ok());
  const std::string ca = values["tls-ca-cert-file"] = Put("ca", "");
  EXPECT_EQ(ClientFilesOf(values, dir_).value(), ClientFiles{ca});
  EXPECT_FALSE(MakeMemberContext({ca}).ok()) << "an empty file must not mean the system's CAs";
  values["tls-auth-clients"] = "optional";
  EXPECT_FALSE(ClientFilesOf(values, dir_).ok());
  const std::string key = Put("key", "");
  EXPECT_EQ(ClientFilesOf(values, dir_).value().key, key);
}

TEST_F(RedisLinks, OnlyTheProgramThatRunsShowsItsTls) {
  const std::string with = Put("with", std::string(16380, 0) + "No tls-cert-file configured!");
  EXPECT_TRUE(ProgramHasTls(with, INT64_MAX));
  EXPECT_FALSE(ProgramHasTls(with, 1));
  EXPECT_FALSE(ProgramHasTls(Put("without", "tls-port tls-cert-file"), INT64_MAX));
  EXPECT_FALSE(ProgramHasTls(dir_ + "/missing", INT64_MAX));
}

}  // namespace
}  // namespace mainstay::engine::redis
