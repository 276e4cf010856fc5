// The client against a TLS server that answers as a test wants. Plain connections: test/store.
#include "lib/net/http_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "test/unit/kube/fake_server.h"

namespace mainstay::net {
namespace {

using namespace std::chrono_literals;
using kube::FakeServer;
using ::testing::HasSubstr;

MonoTime In(Duration d) { return BootClock().Now() + d; }

class HttpClientTest : public ::testing::Test {
 protected:
  std::unique_ptr<HttpClient> Client(const FakeServer& server, const std::string& host = "127.0.0.1",
                                     Duration stall_timeout = HttpClient::Options{}.stall_timeout) const {
    Url url;
    url.scheme = "https";
    url.host = host;
    url.port = server.port();
    return std::make_unique<HttpClient>(HttpClient::Options{
        .url = url, .context = *MakeClientContext(authority_.Pem(), "", ""), .stall_timeout = stall_timeout});
  }
  const kube::Authority authority_{"ca"};
  const kube::KeyPair pair_ = authority_.Issue("server", "IP:127.0.0.1");
};

TEST_F(HttpClientTest, KeepsTheConnection) {
  FakeServer server(pair_, [](FakeServer::Connection& c) {
    for (std::string request = c.Request(); !request.empty(); request = c.Request())
      c.Send("HTTP/1.1 200 OK\r\nX-Size: " + std::to_string(request.size()) +
             "\r\nContent-Length: 2\r\n\r\nok");
  });
  const auto client = Client(server);
  const std::string body(300'000, 'b');
  for (int i = 0; i < 3; ++i) {
    const auto answer =
        client->Send({.method = "PUT", .target = "/x", .body = Content::OfText(body)}, In(5s));
    ASSERT_TRUE(answer.ok()) << answer.status();
    EXPECT_EQ(answer->code, 200);
    EXPECT_EQ(answer->body, "ok");
    EXPECT_GT(std::stoul(answer->header("x-size")), body.size());
  }
  EXPECT_EQ(server.connections(), 1);
}

// The server closes after each answer without a word: the next request needs a new connection, not an error.
TEST_F(HttpClientTest, AClosedConnectionIsReplaced) {
  FakeServer server(pair_, [](FakeServer::Connection& c) {
    if (!c.Request().empty()) c.Send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  });
  const auto client = Client(server);
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(client->Send({}, In(5s)).ok()) << i;
  EXPECT_EQ(server.connections(), 5);
}

// Refused in the middle of the body, and closed: the answer counts, not the broken pipe.
TEST_F(HttpClientTest, ARefusalBeforeTheEndOfTheBodyIsRead) {
  FakeServer server(pair_, [](FakeServer::Connection& c) {
    c.Send("HTTP/1.1 413 Too Large\r\nContent-Length: 3\r\nConnection: close\r\n\r\nbig");
    c.Request();
  });
  const auto answer =
      Client(server)->Send({.method = "PUT", .body = Content::OfText(std::string(100'000, 'x'))}, In(5s));
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->code, 413);
  EXPECT_EQ(answer->body, "big");
}

TEST_F(HttpClientTest, ABodyOfAnyLengthGoesToTheSink) {
  constexpr size_t kSize = 5'000'000;
  FakeServer server(pair_, [&](FakeServer::Connection& c) {
    if (c.Request().empty()) return;
    c.Send("HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(kSize) + "\r\n\r\n");
    for (size_t sent = 0; sent < kSize; sent += 50'000) c.Send(std::string(50'000, 'x'));
    c.Request();
  });
  size_t got = 0, most = 0;
  const Sink sink = [&](absl::string_view piece) {
    got += piece.size();
    most = std::max(most, piece.size());
    return absl::OkStatus();
  };
  const auto client = Client(server);
  EXPECT_EQ(client->Send({}, In(10s), sink)->code, 200);
  EXPECT_EQ(got, kSize);
  EXPECT_LE(most, 64u * 1024);
  const auto stopped =
      client->Send({}, In(10s), [](absl::string_view) { return absl::ResourceExhaustedError("enough"); });
  EXPECT_TRUE(absl::IsResourceExhausted(stopped.status())) << stopped.status();
}

TEST_F(HttpClientTest, SilenceEndsBeforeTheDeadline) {
  FakeServer server(pair_, [](FakeServer::Connection& c) {
    c.Request();
    c.Request();  // until the client has gone
  });
  const MonoTime start = BootClock().Now();
  const auto answer = Client(server, "127.0.0.1", 300ms)->Send({}, In(1min));
  EXPECT_TRUE(absl::IsDeadlineExceeded(answer.status())) << answer.status();
  EXPECT_LT(BootClock().Now() - start, 10s);
}

TEST_F(HttpClientTest, AnotherNameIsNotTrusted) {
  FakeServer server(pair_, [](FakeServer::Connection&) {});
  const auto answer = Client(server, "localhost")->Send({}, In(5s));
  EXPECT_TRUE(absl::IsFailedPrecondition(answer.status())) << answer.status();
  EXPECT_THAT(std::string(answer.status().message()), HasSubstr("not trusted"));
}

TEST_F(HttpClientTest, Interrupt) {
  FakeServer server(pair_, [](FakeServer::Connection& c) {
    c.Request();
    c.Request();
  });
  const auto client = Client(server);
  std::thread other([&] {
    std::this_thread::sleep_for(50ms);
    client->Interrupt();
  });
  EXPECT_TRUE(absl::IsCancelled(client->Send({}, In(1min)).status()));
  other.join();
  EXPECT_TRUE(absl::IsCancelled(client->Send({}, In(1min)).status()));
}

TEST(SystemAuthorities, TheFirstBundleWithContentCounts) {
  std::string dir = (std::filesystem::temp_directory_path() / "bundles.XXXXXX").string();
  ASSERT_NE(mkdtemp(dir.data()), nullptr);
  std::ofstream(dir + "/empty").flush();
  std::ofstream(dir + "/one") << "1";
  std::ofstream(dir + "/two") << "2";
  EXPECT_EQ(FirstBundle({dir + "/missing", dir, dir + "/empty", dir + "/one", dir + "/two"}), dir + "/one");
  EXPECT_EQ(FirstBundle({dir + "/missing"}), "");
  std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace mainstay::net
