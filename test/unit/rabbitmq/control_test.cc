// Which calls each function makes in each version, and what it makes of answers and errors.
#include "lib/rabbitmq/control/control.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "test/unit/rabbitmq/fake_node.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

TEST(Control, LooksFurtherOnlyWhenReady) {
  Node node("3.10.8");
  node.Says("rabbit_boot_state:get/0", "booting");
  Control control(&node, "r@a");
  auto check = control.CheckHealth();
  ASSERT_TRUE(check.ok());
  EXPECT_EQ(check->boot, BootState::kBooting);
  EXPECT_EQ(node.calls.size(), 1u);
  node.Says("rabbit_boot_state:get/0", "ready");
  node.Says("rabbit_alarm:get_alarms/0", "[{{resource_limit,memory,'r@b'},[]}]");
  node.Says("rabbit_node_monitor:partitions/0", "['r@b']");
  check = control.CheckHealth();
  ASSERT_TRUE(check.ok()) << check.status();
  EXPECT_THAT(check->alarms, ElementsAre(Alarm{"memory", "r@b"}));
  EXPECT_THAT(check->partitions, ElementsAre("r@b"));
  node.Fails("rabbit_alarm:get_alarms/0", absl::DeadlineExceededError("no"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(control.CheckHealth().status()));  // never "no alarm"
}

TEST(Control, SeesSuspendedListeners) {
  Node node("3.10.8");
  Control control(&node, "r@a");
  node.Says("ranch_server:get_listener_sups/0", "[{{acceptor,{0,0,0,0},5672},pid}]");
  EXPECT_FALSE(control.ListenersSuspended().ok());
  node.Says("ranch:get_status/1", "running");
  EXPECT_FALSE(*control.ListenersSuspended());
  node.Says("ranch:get_status/1", "suspended");
  EXPECT_TRUE(*control.ListenersSuspended());
  EXPECT_EQ(node.calls.back(), "ranch:get_status[{acceptor,{0,0,0,0},5672}]");
}

TEST(Control, NoPartitionsWithoutMnesia) {
  Node node("4.3.5");
  node.Says("rabbit_boot_state:get/0", "ready");
  node.Says("rabbit_alarm:get_alarms/0", "[]");
  Control control(&node, "r@a");
  const auto health = control.CheckHealth();
  ASSERT_TRUE(health.ok()) << health.status();
  EXPECT_THAT(health->partitions, IsEmpty());
}

TEST(Control, MembersByVersion) {
  Node old("3.10.8");
  old.Says("erlang:whereis/1", "pid");
  old.Says("rabbit_nodes:all/0", "['r@a','r@b']");
  old.Says("rabbit_nodes:all_running/0", "['r@a']");
  old.Says("rabbit_mnesia:cluster_nodes/1", "['r@b']");
  const auto m = Control(&old, "r@a").Members();
  ASSERT_TRUE(m.ok()) << m.status();
  EXPECT_THAT(m->running, ElementsAre("r@a"));
  EXPECT_THAT(m->disc, ElementsAre("r@b"));
  Node later("4.2.0");
  later.Says("rabbit_nodes:list_members/0", "['r@a','r@b']");
  later.Says("rabbit_nodes:list_running/0", "['r@a']");
  const auto n = Control(&later, "r@a").Members();
  ASSERT_TRUE(n.ok()) << n.status();
  EXPECT_EQ(n->disc, n->all);
}

TEST(Control, ReadsNoClusterFileEarlyInTheBoot) {
  Node node("3.10.8");
  node.Says("erlang:whereis/1", "undefined");
  node.Says("rabbit_boot_state:get/0", "booting");
  node.Says("rabbit_node_monitor:read_cluster_status/0", "{['r@a'],['r@a'],['r@a']}");
  Control control(&node, "r@a");
  EXPECT_TRUE(absl::IsUnavailable(control.Members().status()));
  EXPECT_TRUE(absl::IsUnavailable(control.NodesAtShutdown().status()));
  EXPECT_THAT(node.calls, Not(Contains(HasSubstr("rabbit_node"))));
  node.Says("rabbit_boot_state:get/0", "stopped");
  EXPECT_TRUE(control.NodesAtShutdown().ok());
}

TEST(Control, DrainIsJudgedByTheNodesOwnMark) {
  Node node("3.10.8");
  node.Says("erl_scan:string/1", "{ok,tokens,1}");
  node.Says("erl_parse:parse_exprs/1", "{ok,forms}");
  node.Says("erl_eval:exprs/2", "{value,{error,something},[]}");
  node.Says("rabbit_maintenance:is_being_drained_local_read/1", "true");
  Control control(&node, "r@a");
  EXPECT_TRUE(control.Drain().ok());
  EXPECT_EQ(node.calls.back(), "rabbit_maintenance:is_being_drained_local_read[r@a]");
  node.Says("rabbit_maintenance:is_being_drained_local_read/1", "false");
  EXPECT_TRUE(absl::IsFailedPrecondition(control.Drain()));
  node.Fails("erl_eval:exprs/2", absl::DeadlineExceededError("no answer"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(control.Drain()));  // unknown stays unknown
  node.Says("erl_eval:exprs/2", "{value,ok,[]}");
  EXPECT_TRUE(control.Revive().ok());
}

TEST(Control, ReplicasByVersion) {
  Node old("3.12.1");
  old.Says("rabbit_quorum_queue:add_member/4", "ok");
  EXPECT_TRUE(Control(&old, "r@a").AddMember("/", "q", "r@b").ok());
  Node later("3.13.1");
  later.Says("rabbit_quorum_queue:add_member/5", "{error,not_found}");
  later.Says("rabbit_feature_flags:is_enabled/2", "true");
  const absl::Status s = Control(&later, "r@a").AddMember("/", "q", "r@b");
  EXPECT_TRUE(absl::IsFailedPrecondition(s));
  EXPECT_THAT(s.ToString(), HasSubstr("a replica of q on r@b"));
  EXPECT_THAT(later.calls.back(), HasSubstr("promotable"));
}

TEST(Control, AReplicaThatNobodyWouldPromoteVotesAtOnce) {
  Node node("3.13.7");
  node.Says("rabbit_quorum_queue:add_member/5", "ok");
  node.Says("rabbit_feature_flags:is_enabled/2", "false");
  EXPECT_TRUE(Control(&node, "r@a").AddMember("/", "q", "r@b").ok());
  EXPECT_THAT(node.calls.back(), HasSubstr(",voter,"));
}

TEST(Control, SeesAReplicaThatDoesNotVote) {
  for (const auto& [membership, votes] : {std::pair("voter", true), std::pair("promotable", false)}) {
    const auto replicas = ParseProgress(T(absl::StrCat(
        R"([[{<<"Node Name">>,b},{<<"Raft State">>,follower},{<<"Last Log Index">>,5},{<<"Commit Index">>,5},)",
        R"({<<"Membership">>,)", membership, "}]]")));
    ASSERT_TRUE(replicas.ok()) << replicas.status();
    EXPECT_EQ(replicas->front().votes, votes);
  }
}

Node ClusterOfTwo(const std::string& version) {
  Node node(version);
  node.Says("rabbit_nodes:all/0", "['r@a','r@b']");
  node.Says("rabbit_nodes:all_running/0", "['r@a']");
  node.Says("rabbit_quorum_queue:shrink_all/1", "[{{resource,<<\"/\">>,queue,<<\"q\">>},{ok,1}}]");
  node.Says("rabbit_amqqueue:list_by_type/1", "[]");
  node.Says("rabbit_mnesia:forget_cluster_node/2", "ok");
  return node;
}

TEST(Control, AsksForTheVersionUnlessItIsSet) {
  Node node("3.10.8");
  Control control(&node, "r@a");
  control.SetVersion(*control.GetVersion());
  node.calls.clear();
  EXPECT_FALSE(*control.OnKhepri());
  EXPECT_TRUE(node.calls.empty());
  control.SetVersion(std::nullopt);
  EXPECT_FALSE(*control.OnKhepri());
  EXPECT_THAT(node.calls, Contains(HasSubstr("version")));
}

TEST(Control, ForgetsReplicasFirst) {
  Node node = ClusterOfTwo("3.10.8");
  EXPECT_TRUE(Control(&node, "r@a").Forget("r@b").ok());
  EXPECT_THAT(node.calls, Contains(HasSubstr("shrink_all")));
  EXPECT_THAT(node.calls.back(), HasSubstr("forget_cluster_node"));
  // A queue that was nowhere else is lost: it keeps nobody in the cluster.
  node.Says("rabbit_quorum_queue:shrink_all/1",
            "[{{resource,<<\"/\">>,queue,<<\"q\">>},{error,1,last_node}}]");
  EXPECT_TRUE(Control(&node, "r@a").Forget("r@b").ok());
}

// {amqqueue, ...} of a stream with these replicas, as list_by_type answers it.
std::string Streams(const std::string& leader, const std::string& nodes) {
  return "[{amqqueue,{resource,<<\"/\">>,queue,<<\"events\">>},true,false,none,[],pid('" + leader +
         "'),[],[],[],undefined,undefined,[],[],live,0,[],<<\"/\">>,#{},rabbit_stream_queue,#{name => "
         "\"id\", "
         "nodes => [" +
         nodes + "]}}]";
}

// Until 3.12 the broker deletes the streams whose leader it believes on the node that it forgets.
TEST(Control, NoStreamGoesWithANodeThatIsForgotten) {
  Node node = ClusterOfTwo("3.10.8");
  node.Says("rabbit_amqqueue:list_by_type/1", Streams("r@b", "'r@a','r@b'"));
  node.Says("lists:map/2", "[{ok,#{'r@a' => {undefined,replica}, 'r@b' => {undefined,writer}}}]");
  node.Says("rabbit_stream_coordinator:delete_replica/2", "{ok,ok,{x,'r@a'}}");
  Control control(&node, "r@a");
  const absl::Status early = control.Forget("r@b");
  EXPECT_TRUE(absl::IsFailedPrecondition(early)) << early;
  EXPECT_THAT(early.ToString(), HasSubstr("stream 'events' in vhost '/'"));
  EXPECT_THAT(node.calls, Contains(HasSubstr("rabbit_stream_coordinator:delete_replica[\"id\",r@b]")));
  EXPECT_THAT(node.calls, Not(Contains(HasSubstr("forget_cluster_node"))));
  node.Says("rabbit_amqqueue:list_by_type/1", Streams("r@a", "'r@a'"));
  node.Says("lists:map/2", "[{ok,#{'r@a' => {pid('r@a'),writer}}}]");
  EXPECT_TRUE(control.Forget("r@b").ok());
}

TEST(Control, LeavesTheStreamCoordinator) {
  Node node("4.2.5");
  Control control(&node, "r@a");
  node.Says("ra:members/2", "{error,noproc}");
  EXPECT_TRUE(control.LeaveStreamCoordinator("r@b").ok()) << "there are no streams";
  node.Says("ra:members/2",
            "{ok,[{rabbit_stream_coordinator,'r@a'},{rabbit_stream_coordinator,'r@b'}],{"
            "rabbit_stream_coordinator,'r@b'}}");
  node.Says("ra:remove_member/3", "{ok,x,y}");
  EXPECT_TRUE(control.LeaveStreamCoordinator("r@b").ok());
  EXPECT_THAT(node.calls.back(),
              HasSubstr("{rabbit_stream_coordinator,r@b},{rabbit_stream_coordinator,r@b}"));
  node.Says("ra:remove_member/3", "{error,cluster_change_not_permitted}");
  EXPECT_FALSE(control.LeaveStreamCoordinator("r@b").ok());
  node.calls.clear();
  EXPECT_TRUE(control.LeaveStreamCoordinator("r@c").ok());
  EXPECT_EQ(node.calls.size(), 1u);
}

TEST(Control, StreamsAreListedWithTheQueues) {
  Node node("4.2.5");
  node.Says("rabbit_amqqueue:list_by_type/1", "[]");
  node.Says("rabbit_stream_queue:add_replica/3", "{error,{disallowed,out_of_sync_replica}}");
  node.Says("rabbit_stream_queue:status/2", "[[{role,writer},{node,'r@a'},{offset,7},{committed_offset,7}]]");
  Control control(&node, "r@a");
  EXPECT_THAT(control.AddStreamReplica("/", "events", "r@b").ToString(), HasSubstr("out_of_sync_replica"));
  ReplicatedQueue events;
  events.vhost = "/";
  events.name = "events";
  events.stream = true;
  EXPECT_EQ(control.Progress(events)->front().last, 7);
}

TEST(Control, ForgettingStopsWhereItIsNotSafe) {
  Node node = ClusterOfTwo("3.10.8");
  node.Says("rabbit_quorum_queue:shrink_all/1", "[{{resource,<<\"/\">>,queue,<<\"q\">>},{error,2,timeout}}]");
  EXPECT_TRUE(absl::IsFailedPrecondition(Control(&node, "r@a").Forget("r@b")));
  EXPECT_THAT(node.calls.back(), HasSubstr("shrink_all"));
  Node running = ClusterOfTwo("3.10.8");
  running.Says("rabbit_nodes:all_running/0", "['r@a','r@b']");
  EXPECT_TRUE(absl::IsFailedPrecondition(Control(&running, "r@a").Forget("r@b")));
  EXPECT_THAT(running.calls.back(), HasSubstr("all_running"));
  Node gone = ClusterOfTwo("3.10.8");
  EXPECT_TRUE(Control(&gone, "r@a").Forget("r@c").ok());  // is forgotten already
}

TEST(Control, KhepriIsForcedToBootStandalone) {
  Node node("4.2.5");
  node.Says("rabbit_khepri:is_enabled/0", "true");
  node.Says("rabbit_khepri:force_shrink_member_to_current_member/0", "ok");
  node.Says("rabbit_quorum_queue:force_all_queues_shrink_member_to_current_member/0", "[{a,{error,noproc}}]");
  Control control(&node, "r@a");
  EXPECT_TRUE(*control.OnKhepri());
  EXPECT_TRUE(control.StandAlone().ok());
  EXPECT_TRUE(control.QueuesAlone().ok()) << "a queue without a replica here is no reason to try again";
  node.Says("rabbit_khepri:is_enabled/0", "false");
  node.calls.clear();
  EXPECT_TRUE(absl::IsFailedPrecondition(control.StandAlone()));
  EXPECT_EQ(node.calls.size(), 2u);
  Node old("3.10.8");
  EXPECT_FALSE(*Control(&old, "r@a").OnKhepri());
}

TEST(Control, AnAlarmsAmountsAreAskedOfItsNode) {
  Node node("3.10.8");
  node.Says("rpc:call/5", "2000000000");
  const auto lack = Control(&node, "r@a").ShortageOf({"disk", "r@b"});
  ASSERT_TRUE(lack.ok()) << lack.status();
  EXPECT_EQ(lack->limit, 2000000000);
  EXPECT_THAT(node.calls, ElementsAre("rpc:call[r@b,rabbit_disk_monitor,get_disk_free,[],500]",
                                      "rpc:call[r@b,rabbit_disk_monitor,get_disk_free_limit,[],500]"));
  node.Says("rpc:call/5", "{badrpc,nodedown}");
  EXPECT_FALSE(Control(&node, "r@a").ShortageOf({"memory", ""}).ok());
  EXPECT_FALSE(Control(&node, "r@a").ShortageOf({"file_descriptor_limit", ""}).ok());
}

TEST(Control, ForceBootOnlyWithMnesia) {
  Node old("3.10.8");
  old.Says("rabbit_mnesia:force_load_next_boot/0", "ok");
  EXPECT_TRUE(Control(&old, "r@a").ForceBoot().ok());
  Node either("4.1.0");
  either.Says("rabbit_khepri:is_enabled/0", "true");
  either.Says("rabbit_mnesia:force_load_next_boot/0", "ok");
  EXPECT_TRUE(absl::IsUnimplemented(Control(&either, "r@a").ForceBoot()));
  either.Says("rabbit_khepri:is_enabled/0", "false");
  EXPECT_TRUE(Control(&either, "r@a").ForceBoot().ok());
  Node khepri("4.3.0");
  EXPECT_THAT(Control(&khepri, "r@a").ForceBoot().ToString(), HasSubstr("force_standalone_khepri_boot"));
}

TEST(Control, QueuesAskAllMembersAtOnce) {
  Node node("3.10.8");
  node.Says("rabbit_amqqueue:list_by_type/1", "[]");
  Control control(&node, "r@a");
  EXPECT_THAT(*control.ReplicatedQueues(), IsEmpty());
  EXPECT_THAT(node.calls,
              ElementsAre("rabbit_amqqueue:list_by_type[quorum]", "rabbit_amqqueue:list_by_type[stream]"));
}

TEST(Control, LedHereAsksThisNodeAlone) {
  const auto queue = [](const std::string& raft) {
    return "{amqqueue,{resource,<<\"/\">>,queue,<<\"" + raft + "\">>},true,false,none,[],{" + raft +
           ",'r@a'},[],[],[],undefined,undefined,[],[],live,0,[],<<\"/\">>,#{},rabbit_quorum_queue,"
           "#{nodes => ['r@a','r@b']}}";
  };
  Node node("3.10.8");
  node.Says("rabbit_amqqueue:list_by_type/1",
            absl::StrCat("[", queue("q1"), ",", queue("q2"), ",", queue("q3"), "]"));
  node.Says("erpc:multicall/5", "[{ok,{'r@a',#{q1 => leader, q2 => follower, q3 => leader}}}]");
  EXPECT_EQ(*Control(&node, "r@a").LedHere(), 2u);
  EXPECT_THAT(node.calls.back(), HasSubstr("multicall[[r@a],"));
  node.Says("erpc:multicall/5", "[{ok,{'r@a',#{q2 => follower}}}]");
  EXPECT_EQ(*Control(&node, "r@a").LedHere(), 0u);
}

TEST(Control, Rebalance) {
  Node node("3.10.8");
  node.Says("rabbit_amqqueue:rebalance/3", "{ok,[]}");
  EXPECT_TRUE(Control(&node, "r@a").Rebalance().ok());
  node.Says("rabbit_amqqueue:rebalance/3", "{error,rebalance_in_progress}");
  EXPECT_TRUE(absl::IsAborted(Control(&node, "r@a").Rebalance()));
}

TEST(Control, CreatesNoClusterIdOnANodeWithoutItsMetadata) {
  Node node("4.2.5");
  node.Says("rabbit_runtime_parameters:value_global/1", "not_found");
  node.Says("rabbit_nodes:persistent_cluster_id/0", "<<\"new\">>");
  node.Says("rabbit_vhost:list_names/0", "[]");
  EXPECT_TRUE(absl::IsUnavailable(Control(&node, "r@a").ClusterId().status()));
  node.Says("rabbit_vhost:list_names/0", "[<<\"/\">>]");
  EXPECT_EQ(*Control(&node, "r@a").ClusterId(), "new") << "somebody has cleared it";
}

TEST(Control, ReadsTheRest) {
  Node node("3.10.8");
  node.Says("rabbit:is_running/0", "true");
  node.Says("rabbit_runtime_parameters:value_global/1", "<<\"rabbitmq-cluster-id-x\">>");
  node.Says("erlang:whereis/1", "pid");
  node.Says("rabbit_node_monitor:read_cluster_status/0", "{['r@a'],['r@a'],['r@a']}");
  node.Says("rabbit_quorum_queue:list_with_minimum_quorum_for_cli/0", "[]");
  Control control(&node, "r@a");
  EXPECT_TRUE(*control.IsRunning());
  EXPECT_EQ(*control.ClusterId(), "rabbitmq-cluster-id-x");
  EXPECT_THAT(*control.NodesAtShutdown(), ElementsAre("r@a"));
  EXPECT_THAT(*control.QuorumCritical(), IsEmpty());
  EXPECT_EQ(*control.GetVersion(), (Version{3, 10, 8}));
  Node later("4.3.0");
  EXPECT_TRUE(absl::IsUnimplemented(Control(&later, "r@a").NodesAtShutdown().status()));
  Node either("4.2.5");  // a new cluster of it; its files are not there
  either.Says("rabbit_khepri:is_enabled/0", "true");
  EXPECT_TRUE(absl::IsUnimplemented(Control(&either, "r@a").NodesAtShutdown().status()));
  Node ancient("3.8.2");
  EXPECT_TRUE(absl::IsFailedPrecondition(Control(&ancient, "r@a").Members().status()));
}

}  // namespace
}  // namespace mainstay::rabbitmq
