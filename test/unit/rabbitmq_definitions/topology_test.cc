#include "lib/rabbitmq/definitions/topology.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rabbitmq/definitions/yaml_json.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

Topology Read(const std::string& text) {
  auto out = ParseTopology(text);
  EXPECT_TRUE(out.ok()) << out.status();
  return out.ok() ? *std::move(out) : Topology();
}

std::string Problem(const std::string& text) {
  const auto out = ParseTopology(text);
  EXPECT_FALSE(out.ok()) << text;
  return std::string(out.status().message());
}

TEST(Topology, FieldsOfTheOperatorAndOfAnExportAreTheSame) {
  const Topology operators = Read(R"(
permissions: [{user: shop, vhost: shop, permissions: {configure: "", write: ".*", read: ".*"}}]
policies: [{name: limit, vhost: shop, pattern: "^o", applyTo: queues, definition: {max-length: 10}}]
queues: [{name: orders, vhost: shop, type: quorum, autoDelete: false}]
bindings: [{source: amq.topic, vhost: shop, destination: orders, destinationType: queue, routingKey: "o.#"}]
)");
  const Topology exported = Read(R"({
"permissions": [{"user": "shop", "vhost": "shop", "configure": "", "write": ".*", "read": ".*"}],
"policies": [{"vhost": "shop", "name": "limit", "pattern": "^o", "apply-to": "queues", "definition": {"max-length": 10}, "priority": 0}],
"queues": [{"name": "orders", "vhost": "shop", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}}],
"bindings": [{"source": "amq.topic", "vhost": "shop", "destination": "orders", "destination_type": "queue", "routing_key": "o.#", "arguments": {}}]})");
  EXPECT_EQ(operators.definitions, exported.definitions);
  EXPECT_EQ(operators.size(), 4u);
}

TEST(Topology, NothingIsLostWithoutAWord) {
  EXPECT_THAT(Problem("queues: [{name: a}]\n---\nqueues: [{name: b}]\n"),
              HasSubstr("line 3 would not be read"));
  EXPECT_EQ(Read("---\nqueues: [{name: a}]\n...\n---\n").size(), 1u);
  EXPECT_THAT(Problem("policies: [{name: p, pattern: x, definition: {max-length:10}}]"),
              HasSubstr("max-length:10 has no value"));
}

TEST(Topology, AQueueHasTheTypeOfItsVhost) {
  const Topology t =
      Read("{vhosts: [{name: shop, defaultQueueType: quorum}], queues: [{name: a, vhost: shop}, {name: b}]}");
  EXPECT_EQ(t.definitions["queues"][0]["type"], "quorum");
  EXPECT_EQ(t.definitions["queues"][0]["arguments"]["x-queue-type"], "quorum");
  EXPECT_FALSE(t.definitions["queues"][1].contains("type")) << "only the broker knows it";
  EXPECT_EQ(t.definitions["vhosts"][0]["metadata"]["default_queue_type"], "quorum");
}

TEST(Topology, LimitsAndOperatorPoliciesAreParameters) {
  const Topology t = Read(
      "{vhosts: [{name: shop, limits: {connections: 5}}], operatorPolicies: [{name: o, vhost: shop, pattern: "
      "x, definition: {max-length: 1}}]}");
  EXPECT_EQ(t.definitions["parameters"][1]["value"]["max-connections"], 5);
  EXPECT_EQ(t.definitions["parameters"][0]["component"], "operator_policy");
  EXPECT_EQ(t.definitions["parameters"][0]["value"]["apply-to"], "queues");
}

TEST(Topology, ARotationIsWholeOrNone) {
  const Topology t =
      Read("users: [{name: shop, rotation: [shop-a, shop-b], usernameFile: /s/u, passwordFile: /s/p}]");
  EXPECT_THAT(t.users[0].rotation, ElementsAre("shop-a", "shop-b"));
  EXPECT_THAT(Problem("users: [{name: shop, rotation: [a, b], passwordFile: /s/p}]"), HasSubstr("together"));
  EXPECT_THAT(Problem("users: [{name: shop, rotation: [a], usernameFile: /s/u, passwordFile: /s/p}]"),
              HasSubstr("two users"));
  EXPECT_THAT(Problem("users: [{name: shop, passwordFile: p}]"), HasSubstr("absolute"));
}

TEST(Topology, ErrorsNameTheObjectAndTheField) {
  EXPECT_THAT(Problem("queues: [{name: a}, {name: b, durable: 'yes'}]"),
              HasSubstr("queues[1] (b).durable: expected true or false"));
  EXPECT_THAT(Problem("queues: [{name: 12}]"), HasSubstr("in quotes"));
  EXPECT_THAT(Problem("queues: [{vhost: a}]"), HasSubstr("name: is missing"));
  EXPECT_THAT(Problem("queues: [{name: a, durabel: true}]"), HasSubstr("durabel is not known"));
  EXPECT_THAT(Problem("queue: []"), HasSubstr("expected one of vhosts, users"));
  EXPECT_THAT(Problem("queues: [{name: a}, {name: a, vhost: /}]"),
              HasSubstr("queue a in vhost / is declared twice"));
  EXPECT_THAT(Problem("queues: [{name: a}, {name: a, absent: true}]"), HasSubstr("declared twice"));
  EXPECT_THAT(Problem("exchanges: [{name: amq.mine}]"), HasSubstr("RabbitMQ's own"));
  EXPECT_THAT(Problem("a: [\n1"), HasSubstr("invalid YAML"));
}

TEST(YamlJson, AliasesDoNotMultiplyWithoutEnd) {
  std::string text = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n";
  for (int i = 1; i < 9; ++i) {
    const std::string last = "*a" + std::to_string(i - 1);
    text += "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [";
    for (int k = 0; k < 10; ++k) text += last + (k < 9 ? ", " : "]\n");
  }
  EXPECT_FALSE(YamlToJson(text).ok());
  EXPECT_EQ(*YamlToJson("{a: 'true', b: true, c: 012, d: 1.5, e: 1-2, f: }"),
            Json({{"a", "true"}, {"b", true}, {"c", 12}, {"d", 1.5}, {"e", "1-2"}, {"f", nullptr}}));
}

}  // namespace
}  // namespace mainstay::rabbitmq
