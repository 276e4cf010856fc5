#include <gtest/gtest.h>

#include "lib/engine/common/former_primary.h"
#include "lib/engine/redis/info/client_list.h"

namespace mainstay::engine::redis {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kList[] =
    "id=3 addr=10.88.1.4:40000 laddr=10.88.2.5:6379 fd=8 name= age=1 idle=0 flags=N db=0 cmd=set "
    "user=default "
    "redir=-1 resp=2\n"
    "id=4 addr=/run/redis.sock:0 laddr=/run/redis.sock:0 fd=9 name= flags=U cmd=client|list "
    "user=mainstay-agent\n"
    "id=5 addr=127.0.0.1:40001 fd=10 name= flags=N cmd=info user=exporter\n"
    "id=6 addr=10.88.3.4:40002 fd=11 name= flags=N cmd=info user=mainstay-peer\n"
    "id=7 addr=[fd00::7]:40003 fd=12 name=a=b flags=P cmd=subscribe user=app\n"
    "id=8 addr=[::1]:40003 fd=12 name= flags=N cmd=NULL user=app\r\n"
    "nonsense\n";

TEST(ClientList, TellsForeignSessionsFromItsOwnAndThePods) {
  std::vector<int64_t> foreign;
  const std::vector<ClientSession> sessions = ParseClientList(kList);
  for (const ClientSession& session : sessions)
    if (IsForeign(session)) foreign.push_back(session.id);
  EXPECT_EQ(sessions.size(), 6U);
  EXPECT_EQ(foreign, (std::vector<int64_t>{3, 7}));
  EXPECT_EQ(sessions[0].command, "set");
  EXPECT_TRUE(ParseClientList("").empty());
}

TEST(ClientList, ThePrimaryIsNoClientOfItsReplica) {
  const std::vector<ClientSession> sessions = ParseClientList(
      "id=5 addr=10.88.1.4:6379 laddr=10.88.2.5:35090 fd=8 name= flags=M db=0 cmd=set user=(superuser)\n"
      "id=6 addr=127.0.0.1:40001 fd=10 name= flags=N cmd=set user=app\n");
  ASSERT_EQ(sessions.size(), 2U);
  EXPECT_FALSE(IsApplication(sessions[0]));
  EXPECT_FALSE(IsForeign(sessions[0]));
  EXPECT_TRUE(IsApplication(sessions[1])) << "on one machine all clients are local";
}

TEST(ClientList, OnlyOldAndActiveSessionsMayHideAWrite) {
  std::vector<int64_t> suspects;
  for (const ClientSession& session :
       ParseClientList("id=1 addr=10.0.0.1:1 age=60 idle=1 flags=N cmd=ttl user=app\n"
                       "id=2 addr=10.0.0.1:2 age=59 idle=0 flags=N cmd=get user=app\n"
                       "id=3 addr=10.0.0.1:3 age=90 idle=2 flags=N cmd=get user=app\n"
                       "id=4 addr=10.0.0.1:4 age=90 idle=0 flags=P cmd=psubscribe user=app\n"
                       "id=5 addr=127.0.0.1:5 age=90 idle=0 flags=N cmd=get user=app\n"))
    if (MayHaveWritten(session, 60, 1)) suspects.push_back(session.id);
  EXPECT_EQ(suspects, (std::vector<int64_t>{1, 5}));
}

TEST(FormerPrimary, RemembersHowLongClientsMayHaveBeenMisrouted) {
  FormerPrimary former;
  const MonoTime now = BootClock().Now();
  EXPECT_EQ(former.misrouted_until(), std::nullopt) << "never led";
  former.OnPrimary();
  former.RecordProbe(0, true, now);
  former.RecordProbe(0, true, now + FormerPrimary::kQuiet);
  EXPECT_EQ(former.misrouted_until(), now + FormerPrimary::kLatest);
  former.OnPrimary();
  EXPECT_EQ(former.misrouted_until(), std::nullopt);
}

TEST(FormerPrimary, IsOneUntilNobodyComesForAWhile) {
  FormerPrimary former;
  MonoTime now = BootClock().Now();
  EXPECT_FALSE(former.active()) << "never led";
  former.OnPrimary();
  former.RecordProbe(0, false, now);
  former.RecordProbe(0, false, now += seconds(100));
  EXPECT_TRUE(former.active()) << "without a primary to follow no time counts";
  former.RecordProbe(0, true, now += seconds(1));
  former.RecordProbe(2, true, now += seconds(2));
  former.RecordProbe(0, true, now += seconds(2));
  EXPECT_TRUE(former.active()) << "somebody came two seconds ago";
  former.RecordProbe(0, true, now += seconds(1));
  EXPECT_FALSE(former.active());
}

TEST(FormerPrimary, SomebodyWhoAlwaysComesBackDoesNotKeepReadersAwayForEver) {
  FormerPrimary former;
  former.OnPrimary();
  const MonoTime begun = BootClock().Now();
  MonoTime now = begun;
  while (former.active() && now - begun < seconds(1000))
    former.RecordProbe(1, true, now += milliseconds(500));
  EXPECT_GE(now - begun, FormerPrimary::kMost);
  EXPECT_LT(now - begun, FormerPrimary::kMost + seconds(2));
}

}  // namespace
}  // namespace mainstay::engine::redis
