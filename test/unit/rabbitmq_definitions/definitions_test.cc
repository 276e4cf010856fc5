#include "lib/rabbitmq/definitions/definitions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rabbitmq/definitions/password.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

Term Field(const char* name, Term value) { return Term::Tuple({Term::Binary(name), std::move(value)}); }

TEST(Definitions, WhatIsOfOneClusterAloneIsLeftOut) {
  const auto parameter = [](const char* name) {
    return Term::Map({{Term::Binary("name"), Term::Atom(name)}, {Term::Binary("value"), Term::Binary("x")}});
  };
  const auto read = ReadObjects(*FindKind("global_parameters"),
                                Term::List({parameter("internal_cluster_id"), parameter("cluster_name")}));
  ASSERT_TRUE(read.ok()) << read.status();
  ASSERT_EQ(read->size(), 1u);
  EXPECT_EQ((*read)[0]["name"], "cluster_name");
  const auto kept = ReadDefinitions(
      R"({"global_parameters": [{"name": "internal_cluster_id", "value": "x"}], "vhosts": [{"name": "/"}], "product": 1})");
  ASSERT_TRUE(kept.ok()) << kept.status();
  EXPECT_EQ(*kept, Json({{"global_parameters", Json::array()}, {"vhosts", {{{"name", "/"}}}}}));
}

TEST(Definitions, ErlangsPairsAreObjects) {
  const Term value =
      Term::List({Field("pattern", Term::Binary(".*")),
                  Field("definition", Term::List({Field("max-length", Term::Integer(5))})),
                  Field("none", Term::Atom("undefined")), Field("bytes", Term::String("\x01\x02"))});
  const Term object = Term::Map({{Term::Binary("name"), Term::Binary("o")},
                                 {Term::Binary("vhost"), Term::Binary("/")},
                                 {Term::Binary("component"), Term::Binary("operator_policy")},
                                 {Term::Binary("value"), value}});
  const auto read = ReadObjects(*FindKind("parameters"), Term::List({object}));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ((*read)[0]["value"],
            Json({{"pattern", ".*"}, {"definition", {{"max-length", 5}}}, {"bytes", {1, 2}}}));
  EXPECT_FALSE(ReadObjects(*FindKind("queues"), Term::List({object, Term::Atom("x")})).ok());
  EXPECT_FALSE(ReadObjects(*FindKind("queues"), Term::Atom("x")).ok());
}

TEST(Definitions, DocumentsWithoutNamesAreRefused) {
  for (const char* text :
       {"[]", "{}", R"({"queues": {}})", R"({"queues": [{"name": "a"}]})", R"({"vhosts": [1]})", "x"})
    EXPECT_FALSE(ReadDefinitions(text).ok()) << text;
}

TEST(Definitions, PartsKeepTheOrder) {
  Json all = {{"rabbitmq_version", "3.10.8"}, {"queues", Json::array()}, {"vhosts", {{{"name", "shop"}}}}};
  for (int i = 0; i < 100; ++i)
    all["queues"].push_back({{"name", "q" + std::to_string(i)}, {"vhost", "shop"}});
  const std::vector<Json> parts = SplitDefinitions(all, 500);
  ASSERT_GT(parts.size(), 5u);
  EXPECT_TRUE(parts[0].contains("vhosts"));
  size_t queues = 0;
  for (const Json& part : parts) {
    EXPECT_LT(DumpJson(part).size(), 600u);
    EXPECT_EQ(part["rabbitmq_version"], "3.10.8");
    if (part.contains("queues")) queues += part["queues"].size();
  }
  EXPECT_EQ(queues, 100u);
  EXPECT_TRUE(SplitDefinitions(Json::object(), 500).empty());
}

TEST(Password, MatchesOnlyItsOwnHash) {
  const std::string hash = HashPassword("geheim");
  EXPECT_NE(hash, HashPassword("geheim"));
  EXPECT_TRUE(IsPassword("geheim", hash, kPasswordHashing));
  EXPECT_FALSE(IsPassword("Geheim", hash, kPasswordHashing));
  EXPECT_FALSE(IsPassword("geheim", hash, "rabbit_password_hashing_sha512"));
  EXPECT_FALSE(IsPassword("", "", kPasswordHashing));
  // The example of RabbitMQ's documentation of passwords: salt 908D C60A, "test12".
  EXPECT_TRUE(IsPassword("test12", "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR", kPasswordHashing));
}

}  // namespace
}  // namespace mainstay::rabbitmq
