// An answer that arrives in pieces, with a deadline between them, is still that answer.
#include "lib/engine/postgres/connection.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

#include "gtest/gtest.h"

namespace mainstay::engine::postgres {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

// The test speaks for the server, in messages of PostgreSQL's protocol.
class SlowAnswerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const UniqueFd listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in at{
        .sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    socklen_t size = sizeof at;
    auto* const address = reinterpret_cast<sockaddr*>(&at);
    ASSERT_EQ(bind(listener.get(), address, size), 0);
    ASSERT_EQ(listen(listener.get(), 1), 0);
    ASSERT_EQ(getsockname(listener.get(), address, &size), 0);
    ASSERT_EQ(session_.Begin({{"hostaddr", "127.0.0.1"},
                              {"port", std::to_string(ntohs(at.sin_port))},
                              {"user", "test"},
                              {"sslmode", "disable"},
                              {"gssencmode", "disable"}}),
              absl::OkStatus());
    server_ = UniqueFd(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    Say('R', "\0\0\0\0"s);
    Ready();
    ASSERT_EQ(session_.AwaitConnected(In(60s)), absl::OkStatus());
    ASSERT_EQ(session_.Send("SELECT 7", {}), absl::OkStatus());
  }
  static MonoTime In(Duration time) { return BootClock().Now() + time; }
  void Say(char type, const std::string& body) {
    const uint32_t length = htonl(static_cast<uint32_t>(body.size() + sizeof(uint32_t)));
    const std::string message =
        type + std::string(reinterpret_cast<const char*>(&length), sizeof length) + body;
    ASSERT_EQ(write(server_.get(), message.data(), message.size()), static_cast<ssize_t>(message.size()));
  }
  void Ready() { Say('Z', "I"); }
  void Fail() { Say('E', "SERROR\0C53100\0Mdisk full\0\0"s); }
  void ReturnSeven() {
    Say('T', "\0\1n\0"s + std::string(18, '\0'));
    Say('D', "\0\1\0\0\0\1"s + "7");
    Say('C', "SELECT 1\0"s);
  }
  absl::StatusOr<Rows> AfterADeadline() {
    EXPECT_TRUE(absl::IsDeadlineExceeded(session_.Await(In(200ms)).status()));
    Ready();
    return session_.Await(In(60s));
  }

  Connection session_{nullptr};
  UniqueFd server_;
};

// The server sends an error at once, and is ready only when it has rolled back.
TEST_F(SlowAnswerTest, AnErrorStaysAnError) {
  Fail();
  EXPECT_EQ(SqlState(AfterADeadline().status()), "53100");
  ASSERT_EQ(session_.Send("SELECT 7", {}), absl::OkStatus());
  ReturnSeven();
  Ready();
  EXPECT_EQ(session_.Await(In(60s)).status(), absl::OkStatus()) << "the next statement has its own answer";
}

TEST_F(SlowAnswerTest, RowsAreKept) {
  ReturnSeven();
  const absl::StatusOr<Rows> rows = AfterADeadline();
  ASSERT_EQ(rows.status(), absl::OkStatus());
  EXPECT_EQ(rows->number(0, 0), 7);
}

TEST_F(SlowAnswerTest, ACommitThatFailsAfterItsRows) {
  ReturnSeven();
  Fail();
  EXPECT_EQ(SqlState(AfterADeadline().status()), "53100");
}

}  // namespace
}  // namespace mainstay::engine::postgres
