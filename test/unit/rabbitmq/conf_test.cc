#include "lib/rabbitmq/conf/conf.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay::rabbitmq {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(RabbitConf, ManagedAndUserSettings) {
  for (const char* kept :
       {"listeners.tcp", "listeners.tcp.default", "prometheus.tcp.ip", "log.console", "log.console.formatter",
        "log.file.level", "cluster_formation.k8s.host", "cluster_name", "mnesia_table_loading_retry_limit"})
    EXPECT_THAT(CheckParameter(kept, "x").what, HasSubstr("managed by Mainstay")) << kept;
  for (const char* free :
       {"listeners.ssl.default", "vm_memory_high_watermark.relative", "log.console.level",
        "log.connection.level", "cluster_formation.target_cluster_size_hint", "listeners.tcpx"})
    EXPECT_EQ(CheckParameter(free, "x").what, "") << free;
  EXPECT_EQ(CheckParameter("cluster_partition_handling", "ignore").what, "");
  EXPECT_NE(CheckParameter("cluster_partition_handling", "autoheal").what, "");
}

TEST(RabbitConf, NoParameterMakesALineOfItsOwn) {
  EXPECT_NE(CheckParameter("a", "1\nlog.file = x").what, "");
  EXPECT_NE(CheckParameter("a\nb", "1").what, "");
  EXPECT_NE(CheckParameter("a b", "1").what, "");
  EXPECT_NE(CheckParameter("a=b", "1").what, "");
  EXPECT_NE(CheckParameter("", "1").what, "");
  EXPECT_NE(CheckPlugin("rabbitmq_management].\n[x").what, "");
  EXPECT_NE(CheckPlugin("rabbitmq_peer_discovery_k8s").what, "");
  EXPECT_EQ(CheckPlugin("rabbitmq_management").what, "");
}

TEST(RabbitConf, NamesOfNodes) {
  for (const char* good : {"rabbit@a", "rabbit@a-0.nodes.shop", "rmq1@localhost"})
    EXPECT_TRUE(IsNodeName(good)) << good;
  for (const char* bad : {"", "rabbit", "@a", "rabbit@", "a@b@c", "rabbit@a b", "rabbit@a'"})
    EXPECT_FALSE(IsNodeName(bad)) << bad;
}

TEST(RabbitConf, ABlankNodeBootstrapsOrJoinsTheGivenNodes) {
  const ConfInput input{.cluster = "shop",
                        .node = "rabbit@a",
                        .bind = "127.0.0.1",
                        .port = 5672,
                        .prometheus_port = 15692,
                        .parameters = {{"disk_free_limit.relative", "1.0"}, {"channel_max", "100"}},
                        .plugins = {}};
  const std::string founds = BuildConf(input, {});
  EXPECT_THAT(founds, HasSubstr("\ncluster_formation.classic_config.nodes.1 = rabbit@a\n"));
  EXPECT_THAT(founds, Not(HasSubstr("nodes.2")));
  EXPECT_THAT(founds, HasSubstr("\nlisteners.tcp.1 = 127.0.0.1:5672\n"));
  EXPECT_THAT(founds, HasSubstr("\ncluster_partition_handling = pause_minority\n"));
  EXPECT_THAT(founds, HasSubstr("\nchannel_max = 100\n"));
  EXPECT_THAT(founds, Not(HasSubstr("disk_free_limit.absolute")));
  const std::string joins = BuildConf(input, {.join = {"rabbit@b", "rabbit@c"}});
  EXPECT_THAT(founds, Not(HasSubstr("discovery_retry_limit")));
  EXPECT_THAT(joins, HasSubstr("cluster_formation.discovery_retry_limit = 1000000\n"));
  EXPECT_THAT(joins, HasSubstr("nodes.1 = rabbit@b\n"));
  EXPECT_THAT(joins, HasSubstr("nodes.2 = rabbit@c\n"));
  EXPECT_THAT(joins, Not(HasSubstr("= rabbit@a\n")));
}

// RabbitMQ's publishers wait below it: on a volume of 1 GiB the 2 GB of larger ones would let none publish.
TEST(RabbitConf, DiskFreeLimitFitsTheVolume) {
  ConfInput input{.cluster = "shop", .node = "rabbit@a", .bind = "::", .parameters = {}, .plugins = {}};
  for (const auto& [volume, limit] : std::map<uint64_t, std::string>{{0, "2GB"},
                                                                     {100'000'000, "50MB"},
                                                                     {uint64_t{1} << 30, "214MB"},
                                                                     {9'999'000'000, "1999MB"},
                                                                     {10'000'000'000, "2GB"},
                                                                     {uint64_t{1} << 40, "2GB"}}) {
    input.volume_bytes = volume;
    EXPECT_THAT(BuildConf(input, {}), HasSubstr("\ndisk_free_limit.absolute = " + limit + "\n")) << volume;
  }
  input.parameters["disk_free_limit.absolute"] = "1GB";
  EXPECT_THAT(BuildConf(input, {}), HasSubstr("\ndisk_free_limit.absolute = 1GB\n"));
}

TEST(Formation, TheSeedNodeWaitsForNoPeer) {
  const std::string conf = FormationConf({}, "rabbit@a");
  EXPECT_NE(conf.find("classic_config.nodes.1 = rabbit@a\n"), std::string::npos) << conf;
  EXPECT_EQ(conf.find("nodes.2"), std::string::npos);
}

TEST(Formation, AJoiningNodeNeverGivesUp) {
  const std::string conf = FormationConf({{"rabbit@b", "rabbit@c"}}, "rabbit@a");
  EXPECT_NE(conf.find("nodes.1 = rabbit@b\n"), std::string::npos) << conf;
  EXPECT_NE(conf.find("nodes.2 = rabbit@c\n"), std::string::npos) << conf;
  EXPECT_EQ(conf.find("rabbit@a"), std::string::npos);
  EXPECT_NE(conf.find("discovery_retry_limit = 1000000"), std::string::npos);
}

TEST(RabbitConf, PluginsAndPlaces) {
  EXPECT_EQ(BuildPlugins({}), "[rabbitmq_prometheus].\n");
  EXPECT_EQ(BuildPlugins({"rabbitmq_management", "rabbitmq_prometheus"}),
            "[rabbitmq_prometheus,rabbitmq_management].\n");
  EXPECT_EQ(ConfPath("/v/mnesia"), "/v/mnesia.conf");
  EXPECT_EQ(PluginsPath("/v/mnesia"), "/v/mnesia.plugins");
  EXPECT_EQ(CookiePath("/v/mnesia"), "/v/.erlang.cookie");
}

TEST(ChangedSettings, AreThoseThatTheNextStartBrings) {
  using List = std::vector<std::string>;
  ConfInput in{.cluster = "shop", .node = "rabbit@a", .bind = "0.0.0.0", .port = 5672};
  in.parameters = {{"heartbeat", "60"}, {"channel_max", "a = b"}};
  in.volume_bytes = 1'000'000'000;
  const std::string joined = BuildConf(in, {.join = {"rabbit@b", "rabbit@c"}});
  in.volume_bytes *= 2;
  EXPECT_EQ(ChangedSettings(joined, in), List{});
  in.port = 5673;
  in.parameters = {{"heartbeat", "7"}, {"disk_free_limit.absolute", "1GB"}};
  EXPECT_EQ(ChangedSettings(joined, in),
            (List{"channel_max", "disk_free_limit.absolute", "heartbeat", "listeners.tcp.1"}));
  const std::string with_limit = BuildConf(in, {});
  in.parameters.erase("disk_free_limit.absolute");
  EXPECT_EQ(ChangedSettings(with_limit, in), List{"disk_free_limit.absolute"});
}

TEST(Conf, OffersTlsOnlyBesideDefaultListeners) {
  const ClientTls tls{.key_pair = "/pair", .bind = "::", .port = 5671};
  const std::vector<std::string> plugins = {"rabbitmq_shovel_management"};
  EXPECT_THAT(ClientTlsConf(tls, {}, plugins), testing::HasSubstr("management.tcp.port = 15672"));
  EXPECT_EQ(ClientTlsConf(tls, {{"management.tcp.ip", "127.0.0.1"}}, plugins), ClientTlsConf(tls, {}, {}));
  EXPECT_EQ(ClientTlsConf(tls, {{"ssl_options.certfile", "/own"}}, plugins), "");
}

TEST(Conf, OnlyRequiredTlsWaitsForARestart) {
  ConfInput in;
  const std::string before = BuildConf(in, {});
  in.tls = {.key_pair = "/pair", .bind = "::", .port = 5671};
  EXPECT_TRUE(ChangedSettings(before, in).empty());
  in.tls.required = true;
  EXPECT_THAT(ChangedSettings(before, in), testing::ElementsAre("tls.required"));
}

}  // namespace
}  // namespace mainstay::rabbitmq
