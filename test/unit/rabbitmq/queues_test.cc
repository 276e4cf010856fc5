// Queues and their replicas, as the versions of RabbitMQ tell of them.
#include "lib/rabbitmq/control/queues.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/rabbitmq/term_text.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Record(const std::string& name, const std::string& raft, const std::string& nodes) {
  return "{amqqueue,{resource,<<\"/\">>,queue,<<\"" + name + "\">>},true,false,none,[],{" + raft +
         ",'r@a'},[],[],[],undefined,undefined,[],[],live,0,[],<<\"/\">>,#{},rabbit_quorum_queue,#{nodes "
         "=> " +
         nodes + "}}";
}

TEST(Parse, QueuesAndTheirReplicas) {
  auto queues = ParseQueueRecords(T("[" + Record("two", "q2", "#{'r@c' => #{}, 'r@a' => #{}}") + "," +
                                    Record("one", "q1", "['r@b','r@a','r@c']") + "]"));
  ASSERT_TRUE(queues.ok()) << queues.status();
  ASSERT_EQ(queues->size(), 2u);
  const absl::Status s = AddReplicaStates(
      {"r@a", "r@b", "r@c"},
      T("[{ok,{'r@a',#{q1 => follower, q2 => leader}}},{ok,{'r@b',#{q1 => leader}}},{error,{erpc,timeout}}]"),
      &*queues);
  ASSERT_TRUE(s.ok()) << s;
  const ReplicatedQueue& one = (*queues)[0];
  EXPECT_EQ(one.name, "one");
  EXPECT_EQ(one.vhost, "/");
  EXPECT_THAT(one.members, ElementsAre("r@a", "r@b", "r@c"));
  EXPECT_THAT(one.online, ElementsAre("r@a", "r@b"));
  EXPECT_THAT(one.unknown, ElementsAre("r@c"));
  EXPECT_EQ(one.leader, "r@b");
  EXPECT_THAT((*queues)[1].members, ElementsAre("r@a", "r@c"));
  EXPECT_EQ((*queues)[1].leader, "r@a");
}

TEST(Parse, AReplicaMayRunWithoutFollowing) {
  auto queues = ParseQueueRecords(T("[" + Record("one", "q", "['r@a','r@b','r@c']") + "]"));
  ASSERT_TRUE(queues.ok()) << queues.status();
  const absl::Status s = AddReplicaStates(
      {"r@a", "r@b", "r@c"},
      T("[{ok,{'r@a',#{q => pre_vote}}},{ok,{'r@b',#{q => leader}}},{ok,{'r@c',#{q => follower}}}]"),
      &*queues);
  ASSERT_TRUE(s.ok()) << s;
  EXPECT_THAT((*queues)[0].online, ElementsAre("r@a", "r@b", "r@c"));
  EXPECT_THAT((*queues)[0].not_following, ElementsAre("r@a"));
}

TEST(Parse, QueuesOfAnotherShape) {
  for (const char* wrong : {"{error,x}", "[{amqqueue}]", "[q]"})
    EXPECT_TRUE(absl::IsDataLoss(ParseQueueRecords(T(wrong)).status())) << wrong;
  EXPECT_TRUE(absl::IsDataLoss(ParseQueueRecords(T("[" + Record("a", "<<\"b\">>", "[]") + "]")).status()));
  std::vector<ReplicatedQueue> none;
  EXPECT_TRUE(absl::IsDataLoss(AddReplicaStates({"r@a"}, T("[]"), &none)));
  EXPECT_TRUE(absl::IsDataLoss(AddReplicaStates({"r@a"}, T("[{ok,x}]"), &none)));
}

TEST(Parse, HowFarReplicasAre) {
  const auto p =
      ParseProgress(T("[[{<<\"Node Name\">>,'r@a'},{<<\"Raft State\">>,leader},{<<\"Log "
                      "Index\">>,12},{<<\"Commit Index\">>,11}],"
                      " [{<<\"Node Name\">>,'r@b'},{<<\"Raft State\">>,noproc},{<<\"Log "
                      "Index\">>,<<>>},{<<\"Commit Index\">>,<<>>}]]"));
  ASSERT_TRUE(p.ok()) << p.status();
  ASSERT_EQ(p->size(), 2u);
  EXPECT_EQ((*p)[0].node, "r@a");
  EXPECT_TRUE((*p)[0].running && (*p)[0].leader);
  EXPECT_EQ((*p)[0].last, 12);
  EXPECT_EQ((*p)[0].commit, 11);
  EXPECT_FALSE((*p)[1].running);
  for (const char* wrong : {"{error,not_found}", "[ok]", "[[{<<\"Node Name\">>,'r@a'}]]"})
    EXPECT_TRUE(absl::IsDataLoss(ParseProgress(T(wrong)).status())) << wrong;
}

// One replica in the answer of rabbit_quorum_queue:status/2.
std::string ReplicaStatus(const std::string& state, const std::string& last_key, const std::string& last,
                          const std::string& commit) {
  return "[{<<\"Node Name\">>,'r@" + state + "'},{<<\"Raft State\">>," + state + "},{<<\"" + last_key +
         "\">>," + last + "},{<<\"Commit Index\">>," + commit + "}]";
}

TEST(Parse, HowFarReplicasAreInEachVersion) {
  const std::string none = "<<>>";
  const std::string before = ReplicaStatus("leader", "Log Index", "12", "11") + ",";
  const std::string since = ReplicaStatus("leader", "Last Log Index", "12", "11") + ",";
  const std::pair<const char*, std::string> versions[] = {
      {"3.10 to 3.12", before + ReplicaStatus("nodedown", "Log Index", none, none)},
      {"3.13 to 4.2.1, a node is down", since + ReplicaStatus("nodedown", "LastLog Index", none, none)},
      {"3.13 to 4.2.1, a replica is stopped", since + ReplicaStatus("noproc", "Last Log Index", "12", "11")},
      {"4.2.2 and later", since + ReplicaStatus("noproc", "Last Log Index", none, none)},
  };
  for (const auto& [version, text] : versions) {
    const auto p = ParseProgress(T("[" + text + "]"));
    ASSERT_TRUE(p.ok()) << version << ": " << p.status();
    ASSERT_EQ(p->size(), 2u) << version;
    EXPECT_TRUE((*p)[0].running && (*p)[0].leader) << version;
    EXPECT_EQ((*p)[0].last, 12) << version;
    EXPECT_EQ((*p)[0].commit, 11) << version;
    EXPECT_FALSE((*p)[1].running) << version;
  }
}

TEST(Parse, AReplicaStatusOfAnotherShapeIsNamed) {
  const auto p = ParseProgress(T("[" + ReplicaStatus("leader", "End Of Log", "12", "11") + "]"));
  EXPECT_TRUE(absl::IsDataLoss(p.status()));
  EXPECT_THAT(std::string(p.status().message()),
              AllOf(HasSubstr("no \"Log Index\""), HasSubstr("End Of Log")));
}

TEST(Parse, MemberChanges) {
  const auto c = ParseMemberChanges(
      T("[{{resource,<<\"/"
        "\">>,queue,<<\"a\">>},{ok,3}},{{resource,<<\"v\">>,queue,<<\"b\">>},{error,2,timeout}}]"));
  ASSERT_TRUE(c.ok()) << c.status();
  EXPECT_EQ((*c)[0].members, 3);
  EXPECT_EQ((*c)[0].error, "");
  EXPECT_EQ((*c)[1].vhost, "v");
  EXPECT_EQ((*c)[1].error, "timeout");
  EXPECT_TRUE(absl::IsDataLoss(ParseMemberChanges(T("[{a,{ok,3}}]")).status()));
}

// A stream of which `leader` is on record.
std::string StreamRecord(const std::string& arguments, const std::string& policy) {
  return "[{amqqueue,{resource,<<\"/\">>,queue,<<\"events\">>},true,false,none," + arguments +
         ",pid('r@a'),[],[],[]," + policy +
         ",undefined,[],[],live,0,[],<<\"/\">>,#{},rabbit_stream_queue,#{name => \"__events_17\", nodes => "
         "['r@a','r@b','r@c']}}]";
}

TEST(Streams, TheirReplicasAsTheCoordinatorKnowsThem) {
  auto streams = ParseStreamRecords(T(StreamRecord("[]", "undefined")));
  ASSERT_TRUE(streams.ok()) << streams.status();
  // r@d's replica is being deleted, r@c's does not run.
  const absl::Status s =
      AddStreamStates(T("[{ok,#{'r@a' => {pid('r@a'),writer}, 'r@b' => {pid('r@b'),replica}, 'r@c' => "
                        "{undefined,replica}, 'r@d' => {pid('r@d'),replica}}}]"),
                      &*streams);
  ASSERT_TRUE(s.ok()) << s;
  const ReplicatedQueue& q = (*streams)[0];
  EXPECT_TRUE(q.stream);
  EXPECT_EQ(q.name, "events");
  EXPECT_EQ(q.record_leader, "r@a");
  EXPECT_THAT(q.members, ElementsAre("r@a", "r@b", "r@c"));
  EXPECT_THAT(q.online, ElementsAre("r@a", "r@b"));
  EXPECT_EQ(q.leader, "r@a");
  EXPECT_EQ(q.declared_size, 0u);
}

TEST(Streams, ACoordinatorThatDoesNotKnowIsNoStreamWithoutReplicas) {
  auto streams = ParseStreamRecords(T(StreamRecord("[]", "undefined")));
  ASSERT_TRUE(AddStreamStates(T("[{error,noproc}]"), &*streams).ok());
  EXPECT_EQ((*streams)[0].unknown.size(), 3u);
  EXPECT_TRUE(absl::IsDataLoss(AddStreamStates(T("[]"), &*streams)));
  EXPECT_TRUE(absl::IsDataLoss(AddStreamStates(T("[{ok,[]}]"), &*streams)));
}

TEST(Streams, TheirDeclaredSizeIsThePolicysElseTheArguments) {
  const std::string one =
      "[{<<\"x-queue-type\">>,longstr,<<\"stream\">>},{<<\"x-initial-cluster-size\">>,long,1}]";
  const std::string five = "[{name,<<\"p\">>},{definition,[{<<\"initial-cluster-size\">>,5}]}]";
  EXPECT_EQ((*ParseStreamRecords(T(StreamRecord(one, "undefined"))))[0].declared_size, 1u);
  EXPECT_EQ((*ParseStreamRecords(T(StreamRecord(one, five))))[0].declared_size, 5u);
  EXPECT_EQ((*ParseStreamRecords(T(StreamRecord("[]", five))))[0].declared_size, 5u);
}

TEST(Streams, HowFarTheirReplicasAre) {
  const auto p = ParseStreamProgress(
      T("[[{role,writer},{node,'r@a'},{offset,12},{committed_offset,0}],"
        "[{role,replica},{node,'r@b'},{epoch,1},{offset,9},{committed_offset,9}],"
        "[{role,replica},{node,'r@c'},{offset,undefined},{committed_offset,undefined}]]"));
  ASSERT_TRUE(p.ok()) << p.status();
  EXPECT_TRUE((*p)[0].leader);
  EXPECT_EQ((*p)[0].commit, 12) << "a writer that has just begun has committed nothing yet";
  EXPECT_EQ((*p)[1].last, 9);
  EXPECT_FALSE((*p)[2].running);
  EXPECT_TRUE(absl::IsDataLoss(ParseStreamProgress(T("{error,not_found}")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseStreamProgress(T("[[{node,'r@a'}]]")).status()));
}

// What is gone with a node: neither what ends with its clients, nor what has a complete copy elsewhere.
TEST(Classic, QueuesThatOnlyOneNodeHas) {
  const auto record = [](const std::string& name, const std::string& kind, const std::string& node,
                         const std::string& mirrors) {
    return "{amqqueue,{resource,<<\"/\">>,queue,<<\"" + name + "\">>}," + kind + ",[],pid('" + node + "')," +
           mirrors + "," + mirrors +
           ",[],undefined,undefined,[],[],live,0,[],<<\"/\">>,#{},rabbit_classic_queue,#{}}";
  };
  const erlang::Term records = T("[" + record("orders", "true,false,none", "r@b", "[]") + "," +
                                 record("elsewhere", "true,false,none", "r@a", "[]") + "," +
                                 record("transient", "false,false,none", "r@b", "[]") + "," +
                                 record("of a client", "true,false,pid('r@b')", "r@b", "[]") + "," +
                                 record("auto", "true,true,none", "r@b", "[]") + "," +
                                 record("mirrored", "true,false,none", "r@b", "[pid('r@c')]") + "]");
  const auto only = ParseOnlyOn("r@b", records);
  ASSERT_TRUE(only.ok()) << only.status();
  EXPECT_THAT(*only, ElementsAre("queue 'orders' in vhost '/'"));
  EXPECT_THAT(*ParseOnlyOn("r@c", records), IsEmpty());
  EXPECT_TRUE(absl::IsDataLoss(ParseOnlyOn("r@b", T("[{amqqueue}]")).status()));
}

}  // namespace
}  // namespace mainstay::rabbitmq
