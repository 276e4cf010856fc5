// Lists of addresses as people write them, and as each server starts with them.
#include "agent/config/address_list.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "agent/config/config.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;

LoadedConfig LoadWith(const std::string& engine, const std::string& setting, const std::string& value) {
  return LoadConfigText(absl::StrCat("cluster: demo\nname: a\nengine: ", engine, R"(
election: {path: /run/demo}
shim: {socket: /run/a/shim.sock}
postgresql: {data_dir: /data/a, socket_dir: /run/a, password_file: /data/passwords}
redis: {data_dir: /data/a, socket: /run/a/redis.sock, replication_password_file: /data/replication}
rabbitmq: {data_dir: /data/a, node: rabbit@a, cookie_file: /data/cookie}
)"),
                        "m.yaml", {.file = "", .flags = {{setting, value}}}, nullptr);
}

TEST(AddressList, OfPostgresql) {
  for (const char* list :
       {"127.0.0.1 ::1", "127.0.0.1,::1", " 127.0.0.1 , [::1],127.0.0.1", "\"127.0.0.1\",::1"}) {
    const LoadedConfig c = LoadWith("postgresql", "postgresql.listen_addresses", list);
    ASSERT_TRUE(c.ok()) << c.Problems();
    EXPECT_EQ(c.config.postgresql.listen_addresses, "127.0.0.1,::1") << list;
  }
  for (const char* fine : {"*", "", "localhost", "0.0.0.0", "::", "fe80::1%eth0", "db-1.example.org"}) {
    const LoadedConfig c = LoadWith("postgresql", "postgresql.listen_addresses", fine);
    EXPECT_TRUE(c.ok()) << c.Problems();
    EXPECT_EQ(c.config.postgresql.listen_addresses, fine);
  }
  for (const char* wrong :
       {"127.0.0.1:5432", "[::1]:5432", "127.0.0.1;::1", "-::1", "10.0.0.300", "10.0.0.0/8"})
    EXPECT_FALSE(LoadWith("postgresql", "postgresql.listen_addresses", wrong).ok()) << wrong;
  const LoadedConfig some = LoadWith("postgresql", "postgresql.listen_addresses", "::1,10.0.0.1:1");
  EXPECT_TRUE(some.ok()) << "the server starts";
  ASSERT_EQ(some.warnings.size(), 1u);
  EXPECT_THAT(some.warnings[0], HasSubstr("10.0.0.1:1 has a port, so the server does not listen there"));
}

// A comma, a port or the same address twice ends each supported version.
TEST(AddressList, OfRedis) {
  for (const auto& [list, written] :
       {std::pair{"127.0.0.1 ::1", "127.0.0.1 ::1"}, std::pair{"127.0.0.1,::1", "127.0.0.1 ::1"},
        std::pair{"* -::*", "* -::*"}, std::pair{"127.0.0.1, -::1", "127.0.0.1 -::1"},
        std::pair{"[::1] ::1", "::1"}, std::pair{"0.0.0.0 127.0.0.1 ::", "0.0.0.0 ::"},
        std::pair{"* -::* 10.0.0.1", "* -::*"}, std::pair{"localhost", "localhost"}}) {
    const LoadedConfig c = LoadWith("redis", "redis.bind", list);
    ASSERT_TRUE(c.ok()) << c.Problems();
    EXPECT_EQ(c.config.redis.bind, written) << list;
  }
  for (const char* wrong : {"127.0.0.1:6379", ",", "127.0.0.1;::1"})
    EXPECT_THAT(LoadWith("redis", "redis.bind", wrong).Problems(), HasSubstr("redis.bind")) << wrong;
}

TEST(AddressList, OfRabbitmqIsOneAddress) {
  for (const auto& [text, written] :
       {std::pair{"::1", "::1"}, std::pair{"[::1]", "::1"}, std::pair{"0.0.0.0", "0.0.0.0"}}) {
    const LoadedConfig c = LoadWith("rabbitmq", "rabbitmq.bind", text);
    ASSERT_TRUE(c.ok()) << c.Problems();
    EXPECT_EQ(c.config.rabbitmq.bind, written);
  }
  for (const char* wrong : {"localhost", "*", "127.0.0.1,::1", "127.0.0.1:5672", "10.0.0.300"})
    EXPECT_THAT(LoadWith("rabbitmq", "rabbitmq.bind", wrong).Problems(), HasSubstr("is not an IP address"))
        << wrong;
}

}  // namespace
}  // namespace mainstay::agent
