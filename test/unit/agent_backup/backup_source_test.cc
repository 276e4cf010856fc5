// Which member a base backup is read from.
#include "agent/backup/backup_source.h"

#include <gtest/gtest.h>

#include <tuple>

namespace mainstay::agent {
namespace {

TEST(BackupSource, TheNextOneAfterAFailure) {
  rpc::StatusView view;
  view.member = "a";
  for (const char* name : {"a", "b", "c", "d"}) {
    rpc::MemberView member;
    member.name = name;
    member.db_address = std::string(name) + ":5432";
    view.members.push_back(member);
  }
  for (const auto& [name, state, replayed] :
       {std::tuple("b", "streaming", 100), std::tuple("c", "streaming", 200),
        std::tuple("d", "catchup", 900)}) {
    rpc::ReplicaView replica;
    replica.name = name;
    replica.state = state;
    replica.replayed = static_cast<uint64_t>(replayed);
    view.database.replicas.push_back(replica);
  }
  MonoTime now = BootClock().Now();
  std::map<std::string, MonoTime> failed;
  EXPECT_EQ(ChooseSource(view).host, "c") << "the nearest";
  for (const char* next : {"c", "b", "a", "c", "b"}) {
    const BackupSource source = ChooseSource(view, failed);
    EXPECT_EQ(source.member, next);
    EXPECT_EQ(source.host.empty(), source.member == "a") << "the own one";
    failed[source.member] = now = now + std::chrono::minutes(1);
  }
  view.database.replicas.clear();
  EXPECT_EQ(ChooseSource(view).member, "a");
}

TEST(BackupSource, AMemberThatHasStoppedIsNotTakenForDamaged) {
  EXPECT_TRUE(
      SourceHasStopped("connecting: FATAL:  57P03: the database system is shutting down (SQLSTATE 57P03)"));
  EXPECT_TRUE(SourceHasStopped("server closed the connection unexpectedly"));
  EXPECT_TRUE(SourceHasStopped("the agent of b restarted"));
  EXPECT_FALSE(SourceHasStopped("checksum verification failure during base backup (SQLSTATE XX001)"));
}

}  // namespace
}  // namespace mainstay::agent
