#include "agent/sidecar/node_prober.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <mutex>
#include <string>

#include "lib/base/file.h"
#include "test/waits.h"

namespace mainstay::agent {
namespace {

// A port on loopback whose owner never accepts, like a process that stands still.
class Port {
 public:
  Port() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    at_.sin_family = AF_INET;
    at_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at_;
    EXPECT_EQ(bind(fd_.get(), reinterpret_cast<sockaddr*>(&at_), size), 0);
    EXPECT_EQ(getsockname(fd_.get(), reinterpret_cast<sockaddr*>(&at_), &size), 0);
  }
  void Listen() { EXPECT_EQ(listen(fd_.get(), 64), 0); }
  void Close() { fd_.reset(); }
  bool HasConnection() { return UniqueFd(accept4(fd_.get(), nullptr, nullptr, SOCK_CLOEXEC)).valid(); }
  std::string address() const { return "127.0.0.1:" + std::to_string(ntohs(at_.sin_port)); }

 private:
  UniqueFd fd_;
  sockaddr_in at_ = {};
};

class NodeProberTest : public ::testing::Test {
 protected:
  void Watch(const std::string& name) {
    election::Member member;
    member.name = name;
    member.peer_address = agent_.address();
    member.db_address = database_.address();
    prober_.Watch(&member);
  }
  // One character for each event: + for an answer, - for a miss.
  std::string Told() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return told_;
  }
  bool Sees(const std::string& events) {
    return Eventually([&] { return Told().find(events) != std::string::npos; });
  }

  Port agent_, database_;
  std::mutex mutex_;
  std::string told_;
  NodeProber prober_{std::chrono::milliseconds(80), [this](const election::NodeProbed& probed) {
                       const std::lock_guard<std::mutex> lock(mutex_);
                       told_ += probed.answered ? '+' : '-';
                     }};
};

TEST_F(NodeProberTest, AKernelAnswersForProcessesThatStandStill) {
  agent_.Listen();
  database_.Listen();
  Watch("a");
  ASSERT_TRUE(Sees("+"));
  EXPECT_TRUE(prober_.Stop(std::chrono::seconds(10)));
  EXPECT_EQ(Told(), "+");
  EXPECT_FALSE(database_.HasConnection());
}

TEST_F(NodeProberTest, TheDatabaseAnswersWhileItsAgentRestarts) {
  agent_.Listen();
  database_.Listen();
  Watch("a");
  ASSERT_TRUE(Sees("+"));
  agent_.Close();
  ASSERT_TRUE(Sees("-+-+-+")) << Told();
  EXPECT_EQ(Told().find("--"), std::string::npos) << Told();
}

TEST_F(NodeProberTest, BothPortsRefuse) {
  agent_.Listen();
  Watch("a");
  ASSERT_TRUE(Sees("+"));
  agent_.Close();
  const std::string dead = "+" + std::string(election::kNodeProbes, '-');
  ASSERT_TRUE(Sees(dead)) << Told();
  database_.Listen();
  EXPECT_TRUE(Sees(dead + "+")) << Told();
}

TEST_F(NodeProberTest, AnAddressThatNeverAnsweredAccusesNobody) {
  database_.Listen();  // so each round begins with a miss
  Watch("a");
  ASSERT_TRUE(Sees("+"));
  EXPECT_EQ(Told().front(), '+');
}

}  // namespace
}  // namespace mainstay::agent
