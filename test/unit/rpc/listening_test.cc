// Where a server listens, on how many CPUs, and what is said when nobody does.
#include <gmock/gmock.h>
#include <grpc/support/cpu.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include <thread>

#include "lib/rpc/admin_client.h"
#include "lib/rpc/status.h"
#include "test/unit/rpc/agent.h"

namespace mainstay::rpc {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

// gRPC keeps arrays as long as its count of CPUs and indexes them by the CPU that it runs on: on every CPU of
// this machine that must be inside.
TEST(Cpus, TheOneItRunsOnIsAmongThoseItCounts) {
  const long cpus = sysconf(_SC_NPROCESSORS_CONF);
  for (int cpu = 0; cpu < cpus; ++cpu) {
    std::thread([cpu] {
      cpu_set_t one;
      CPU_ZERO(&one);
      CPU_SET(cpu, &one);
      if (sched_setaffinity(0, sizeof one, &one) != 0) return;  // not ours to use
      EXPECT_LT(gpr_cpu_current_cpu(), gpr_cpu_num_cores()) << "on CPU " << cpu;
    }).join();
  }
}

TEST(Listening, UnixSocketsArePrivateAndNotStolen) {
  char dir[] = "/tmp/listening_test.XXXXXX";
  ASSERT_NE(mkdtemp(dir), nullptr);
  const std::string path = std::string(dir) + "/s";
  {
    Agent a("a", "unix:" + path);
    struct stat st = {};
    ASSERT_EQ(stat(path.c_str(), &st), 0);
    EXPECT_EQ(st.st_mode & 0777, 0600u);
    FakeAgentApi api("x");
    EXPECT_EQ(
        Server::Start(
            {.address = "unix:" + path, .cluster = "demo", .member = "x", .api = &api, .audit = nullptr})
            .status()
            .code(),
        absl::StatusCode::kAlreadyExists);
    EXPECT_TRUE(AdminClient("unix:" + path).GetStatus(false, seconds(2)).ok());
  }
  unlink(path.c_str());
  rmdir(dir);
}

TEST(Listening, PortsAreNotSharedAndOthersThanLoopbackRefused) {
  Agent a("a");
  FakeAgentApi api("x");
  EXPECT_FALSE(
      Server::Start(
          {.address = a.server->address(), .cluster = "demo", .member = "x", .api = &api, .audit = nullptr})
          .ok());
  const auto open = Server::Start(
      {.address = "0.0.0.0:0", .cluster = "demo", .member = "x", .api = &api, .audit = nullptr});
  EXPECT_EQ(open.status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(open.status().message()), HasSubstr("no TLS"));
}

TEST(Messages, OfFailedConnectionsAreOneSentence) {
  const std::string nested = "failed to connect to all addresses; last error: ";
  EXPECT_EQ(PlainMessage(nested +
                         "UNKNOWN: ipv4:127.0.0.1:1: Failed to connect to remote host: Connection refused"),
            "cannot connect: Connection refused");
  EXPECT_EQ(
      PlainMessage(
          nested +
          "UNAVAILABLE: ipv6:%5B::1%5D:7400: connection attempt timed out before receiving SETTINGS frame"),
      "cannot connect: connection attempt timed out before receiving SETTINGS frame");
  EXPECT_EQ(PlainMessage(nested + "UNKNOWN: unix:/run/a.sock: No such file or directory"),
            "cannot connect: No such file or directory");
  EXPECT_EQ(PlainMessage(nested), "cannot connect: ");
  EXPECT_EQ(PlainMessage(nested + "no colon"), "cannot connect: no colon");
  EXPECT_EQ(PlainMessage("I lead and my permission runs"), "I lead and my permission runs");
}

}  // namespace
}  // namespace mainstay::rpc
