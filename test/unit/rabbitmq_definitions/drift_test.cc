#include "lib/rabbitmq/definitions/drift.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rabbitmq/definitions/declared_users.h"
#include "lib/rabbitmq/definitions/password.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

Json Queue(const char* name, Json arguments = Json::object()) {
  return {{"name", name},    {"vhost", "/"},         {"type", "classic"},
          {"durable", true}, {"auto_delete", false}, {"arguments", std::move(arguments)}};
}

TEST(Drift, AQueueIsMadeAndNeverChanged) {
  const Json wanted = {
      {"queues",
       {Queue("new"), Queue("other", {{"x-max-length", 5}, {"x-queue-type", "classic"}}), Queue("same")}}};
  const Json actual = {
      {"queues",
       {Queue("same", Json::array()), Queue("other", {{"x-max-length", 4}}), Queue("of an application")}}};
  const Comparison c = Compare(wanted, {}, actual, false);
  ASSERT_EQ(c.drift.size(), 2u);
  EXPECT_EQ(c.drift[0].ToString(), "queue new in vhost /: is missing");
  EXPECT_THAT(c.drift[1].ToString(), HasSubstr("x-max-length is 4, declared 5 (cannot be changed in place)"));
  EXPECT_FALSE(c.drift[1].repairable);
  EXPECT_EQ(c.repair, Json({{"queues", {Queue("new")}}}));
}

// The sentences are in the status, which needs no login.
TEST(Drift, AShovelsPasswordIsNotShown) {
  const auto shovel = [](const std::string& password) {
    const Json value = {{"src-uri", {"amqp://u:" + password + "@a/v"}}, {"token", password}};
    return Json(
        {{"parameters", {{{"component", "shovel"}, {"name", "s"}, {"vhost", "/"}, {"value", value}}}}});
  };
  const Comparison c = Compare(shovel("geheim1"), {}, shovel("geheim2"), false);
  ASSERT_EQ(c.drift.size(), 1u);
  EXPECT_THAT(c.drift[0].ToString(), HasSubstr("token has another password than declared"));
  EXPECT_THAT(c.drift[0].ToString(), Not(HasSubstr("geheim")));
}

TEST(Drift, WhatIsNotDeclaredOfAVhostStays) {
  const Json wanted = {{"vhosts", {{{"name", "shop"}, {"metadata", {{"description", "new"}}}}}}};
  const Json actual = {
      {"vhosts", {{{"name", "shop"}, {"metadata", {{"description", "old"}, {"tags", {"x"}}}}}}}};
  const Comparison c = Compare(wanted, {}, actual, false);
  ASSERT_EQ(c.drift.size(), 1u);
  EXPECT_EQ(c.repair["vhosts"][0]["metadata"], Json({{"description", "new"}, {"tags", {"x"}}}));
  EXPECT_TRUE(Compare(c.repair, {}, c.repair, false).drift.empty());
}

TEST(Drift, ARestoreMakesWhatIsMissingAlone) {
  const Json wanted = {{"policies", {{{"name", "p"}, {"vhost", "/"}, {"priority", 1}}}},
                       {"queues", {Queue("q")}}};
  const Json actual = {{"policies", {{{"name", "p"}, {"vhost", "/"}, {"priority", 0}}}}};
  const Comparison c = Compare(wanted, {}, actual, true);
  EXPECT_EQ(c.drift.size(), 2u);
  EXPECT_FALSE(c.drift[0].repairable);
  EXPECT_FALSE(c.repair.contains("policies"));
}

TEST(Drift, NoPasswordOfAUriIsShown) {
  const auto shovel = [](const std::string& uri, int prefetch) {
    return Json{{"parameters",
                 {{{"component", "shovel"},
                   {"name", "s"},
                   {"vhost", "/"},
                   {"value", {{"src-uri", uri}, {"dest-uri", {uri}}, {"src-prefetch-count", prefetch}}}}}}};
  };
  const Comparison c = Compare(shovel("amqp://bob:geheim@a", 1), {}, shovel("amqp://bob:former@a", 2), true);
  ASSERT_EQ(c.drift.size(), 1u);
  EXPECT_EQ(c.drift[0].ToString(),
            "shovel s in vhost /: dest-uri has another password than declared; src-prefetch-count is 2, "
            "declared 1; "
            "src-uri has another password than declared");
  const std::string other =
      Compare(shovel("amqp://bob:geheim@a", 1), {}, shovel("amqp://eve:former@b", 1), true)
          .drift[0]
          .ToString();
  EXPECT_THAT(other, HasSubstr("src-uri is \"amqp://eve:***@b\", declared \"amqp://bob:***@a\""));
}

TEST(Drift, WhatIsDeclaredAbsentGoes) {
  const Comparison c =
      Compare({}, {{"queues", {{{"name", "old"}, {"vhost", "/"}}, {{"name", "gone"}, {"vhost", "/"}}}}},
              {{"queues", {Queue("old")}}}, false);
  ASSERT_EQ(c.removals.size(), 1u);
  EXPECT_EQ(c.removals[0].object["type"], "classic");
}

class Users : public ::testing::Test {
 protected:
  Users() {
    topology_.users.push_back({.name = "shop",
                               .rotation = {"shop-a", "shop-b"},
                               .username_file = "/u",
                               .password_file = "/p",
                               .fields = {{"tags", Json::array()}}});
    topology_.definitions = {
        {"permissions",
         {{{"user", "shop"}, {"vhost", "/"}, {"configure", ""}, {"write", ".*"}, {"read", ""}}}}};
    topology_.absent = Json::object();
  }
  WantedDefinitions Resolve(const Json& actual) {
    return ResolveUsers(topology_, actual, [&](const std::string& path) -> absl::StatusOr<std::string> {
      const auto at = files_.find(path);
      if (at == files_.end()) return absl::NotFoundError(path);
      return at->second;
    });
  }
  Topology topology_;
  std::map<std::string, std::string> files_ = {{"/u", "shop-a\n"}, {"/p", "one\n"}};
};

TEST_F(Users, TheFormerOfARotationKeepsPasswordAndRights) {
  WantedDefinitions w = Resolve({});
  ASSERT_EQ(w.definitions["users"].size(), 1u);
  const Json a = w.definitions["users"][0];
  EXPECT_EQ(a["name"], "shop-a");
  EXPECT_TRUE(IsPassword("one", a["password_hash"].get<std::string>(), kPasswordHashing));
  // Again: nothing has changed.
  const Json first = {{"users", {a}}, {"permissions", w.definitions["permissions"]}};
  EXPECT_TRUE(Compare(Resolve(first).definitions, {}, first, false).drift.empty());
  files_ = {{"/u", "shop-b"}, {"/p", "two"}};
  w = Resolve(first);
  ASSERT_EQ(w.former.size(), 1u);
  EXPECT_EQ(w.former[0].name, "shop-a");
  const Comparison c = Compare(w.definitions, {}, first, false);
  ASSERT_EQ(c.drift.size(), 2u) << "the new user and its rights; the former one is left as it is";
  EXPECT_EQ(c.repair["users"][0]["name"], "shop-b");
  EXPECT_EQ(c.repair["permissions"][0]["user"], "shop-b");
}

TEST_F(Users, AFileThatCannotBeReadChangesNothing) {
  const Json there = {
      {"users",
       {{{"name", "shop-a"},
         {"password_hash", HashPassword("one")},
         {"hashing_algorithm", kPasswordHashing},
         {"tags", Json::array()}}}},
      {"permissions",
       {{{"user", "shop-a"}, {"vhost", "/"}, {"configure", ""}, {"write", ".*"}, {"read", ""}}}}};
  files_.erase("/p");
  WantedDefinitions w = Resolve(there);
  ASSERT_EQ(w.problems.size(), 1u);
  EXPECT_THAT(w.problems[0].ToString(), HasSubstr("/p"));
  EXPECT_TRUE(Compare(w.definitions, {}, there, false).drift.empty());
  files_ = {{"/u", "somebody"}, {"/p", "one"}};
  EXPECT_THAT(Resolve(there).problems[0].problem, HasSubstr("not in its rotation: shop-a, shop-b"));
}

TEST_F(Users, NoHashIsEverShown) {
  const std::string old = HashPassword("old");
  const Json there = {{"users",
                       {{{"name", "shop-a"},
                         {"password_hash", old},
                         {"hashing_algorithm", kPasswordHashing},
                         {"tags", Json::array()}}}}};
  const Comparison c = Compare(Resolve(there).definitions, {}, there, false);
  ASSERT_FALSE(c.drift.empty());
  EXPECT_EQ(c.drift[0].ToString(), "user shop-a: has another password than declared");
  for (const Drift& d : c.drift) EXPECT_THAT(d.ToString(), Not(HasSubstr(old.substr(0, 10))));
}

}  // namespace
}  // namespace mainstay::rabbitmq
