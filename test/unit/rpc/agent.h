// A real server with a made-up agent behind it, for tests of clients.
#ifndef MAINSTAY_TEST_UNIT_RPC_AGENT_H_
#define MAINSTAY_TEST_UNIT_RPC_AGENT_H_

#include <gtest/gtest.h>

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/rpc/server.h"
#include "test/unit/rpc/fake_agent_api.h"

namespace mainstay::rpc {

struct Agent {
  explicit Agent(const std::string& name, const std::string& address = "127.0.0.1:0") : api(name) {
    Server::Options o;
    o.address = address;
    o.cluster = "demo";
    o.home = "db/demo";
    o.member = name;
    o.api = &api;
    o.audit = [this](const CallRecord& r) {
      std::lock_guard lock(mu);
      calls.push_back(r);
    };
    auto started = Server::Start(o);
    EXPECT_TRUE(started.ok()) << started.status();
    if (started.ok()) server = *std::move(started);
  }
  std::mutex mu;
  std::vector<CallRecord> calls;
  FakeAgentApi api;
  std::unique_ptr<Server> server;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_TEST_UNIT_RPC_AGENT_H_
