// The files that Mainstay writes into a data directory: hostile values, protected parameters, reading back.
#include "lib/engine/postgres/conf/conf.h"
#include "gtest/gtest.h"
#include "lib/engine/postgres/sql/quoting.h"

namespace mainstay::engine::postgres {
namespace {

Options TestOptions() {
  Options o;
  o.member = "a";
  o.data_dir = "/v/data";
  o.socket_dir = "/run/pg";
  o.port = 5433;
  return o;
}

std::string LastValue(const std::string& conf, const std::string& name) {
  const size_t at = conf.rfind("\n" + name + " = ");
  if (at == std::string::npos) return "(none)";
  const size_t from = at + name.size() + 4;
  return conf.substr(from, conf.find('\n', from) - from);
}

TEST(Conf, OwnParametersComeLastAndWin) {
  const Options o = TestOptions();
  Settings s;
  s.parameters = {{"max_connections", "50"}, {"Work_Mem", "1'; port = 1"}};
  RoleState role;
  role.sync = "ANY 1 (\"ms_b_00000001_3\")";
  role.epoch = 3;
  role.primary = true;
  const auto conf = BuildConf({&o, &s, 15}, role);
  ASSERT_TRUE(conf.ok()) << conf.status();
  EXPECT_EQ(LastValue(*conf, "port"), "'5433'");
  EXPECT_EQ(LastValue(*conf, "max_connections"), "'50'");
  EXPECT_EQ(LastValue(*conf, "work_mem"), "'1''; port = 1'");
  EXPECT_EQ(LastValue(*conf, "synchronous_standby_names"), "'ANY 1 (\"ms_b_00000001_3\")'");
  EXPECT_EQ(LastValue(*conf, "restart_after_crash"), "'off'");
  EXPECT_EQ(LastValue(*conf, "mainstay.leader"), "'a'");
  EXPECT_EQ(LastValue(*conf, "allow_alter_system"), "(none)");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, role), "allow_alter_system"), "'off'");
}

TEST(Conf, TheCapOfSlotsHolds) {
  const Options o = TestOptions();
  Settings s;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, {}), "wal_keep_size"), "'256MB'");
  s.slot_wal_cap_bytes = 64 << 20;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, {}), "max_slot_wal_keep_size"), "'64MB'");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, {}), "wal_keep_size"), "'64MB'");
}

TEST(Conf, LogicalSlotsAreCopiedByServersThatCan) {
  const Options o = TestOptions();
  Settings s;
  RoleState role;
  role.names = {{"b-1", "c"}, 1};
  role.primary_conninfo = "host=h";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, role), "hot_standby_feedback"), "(none)");
  s.parameters["wal_level"] = "logical";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, role), "sync_replication_slots"), "(none)");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, role), "primary_conninfo"), "'host=h'");
  const std::string conf = *BuildConf({&o, &s, 17}, role);
  EXPECT_EQ(LastValue(conf, "sync_replication_slots"), "'on'");
  EXPECT_EQ(LastValue(conf, "hot_standby_feedback"), "'on'");
  EXPECT_EQ(LastValue(conf, "synchronized_standby_slots"), "'ms_b_1,ms_c'");
  EXPECT_EQ(LastValue(conf, "primary_conninfo"), "'host=h dbname=postgres'");
  s.parameters["synchronized_standby_slots"] = "mine";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, role), "synchronized_standby_slots"), "'mine'");
}

TEST(Conf, IncrementalBackupsNeedSummaries) {
  Options o = TestOptions();
  Settings s;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 18}, {}), "summarize_wal"), "(none)") << "nobody makes any";
  s.incremental_for = std::chrono::hours(168);
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, {}), "summarize_wal"), "(none)")
      << "it does not know the word";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, {}), "summarize_wal"), "'on'");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, {}), "wal_summary_keep_time"), "'11520min'") << "a day more";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17, nullptr, false}, {}), "summarize_wal"), "(none)");
  s.parameters["summarize_wal"] = "off";
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 17}, {}), "summarize_wal"), "'off'");
}

TEST(Conf, OtherWordsForWhatIsAllowedAreAllowed) {
  for (const auto& [name, value] : {std::pair{"wal_level", "hot_standby"},
                                    {"wal_level", "archive"},
                                    {"synchronous_commit", "yes"},
                                    {"synchronous_commit", "TRUE"},
                                    {"hot_standby", "on"},
                                    {"Fsync", "1"},
                                    {"restart_after_crash", "no"},
                                    {"recovery_target_timeline", "latest"}}) {
    EXPECT_EQ(CheckParameter(name, value).what, "") << name << " = " << value;
  }
  for (const auto& [name, value] : {std::pair{"wal_level", "minimal"},
                                    {"synchronous_commit", "off"},
                                    {"synchronous_commit", "local"},
                                    {"synchronous_commit", "o"},
                                    {"hot_standby", "off"},
                                    {"fsync", ""},
                                    {"port", "5432"}}) {
    EXPECT_NE(CheckParameter(name, value).what, "") << name << " = " << value;
  }
}

TEST(Conf, AStandbyHasNoLessThanThePrimaryHad) {
  const Options o = TestOptions();
  Settings s;
  s.parameters = {{"max_connections", "50"}, {"max_prepared_transactions", "9"}};
  const StandbyMinimums minimums = {
      {"max_connections", 100}, {"max_prepared_transactions", 5}, {"max_wal_senders", 20}};
  RoleState role;
  const auto standby = BuildConf({&o, &s, 15, &minimums}, role);
  ASSERT_TRUE(standby.ok()) << standby.status();
  EXPECT_EQ(LastValue(*standby, "max_connections"), "'100'");
  EXPECT_EQ(LastValue(*standby, "max_prepared_transactions"), "'9'");
  role.primary = true;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15, &minimums}, role), "max_connections"), "'50'");
  role.recover = true;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15, &minimums}, role), "max_connections"), "'100'")
      << "it replays that log";
}

TEST(Conf, RestoreCommandIsOverridden) {
  const Options o = TestOptions();
  Settings s;
  s.parameters = {{"restore_command", "pgbackrest archive-get %f %p"}};
  RoleState role;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, role), "restore_command"), "''");
  EXPECT_EQ(WithoutProtected("restore_command = 'pgbackrest archive-get %f %p'\n"), "");
  role.recover = true;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, role), "restore_command"),
            "'echo %f >mainstay.replaying; false'");
}

TEST(Conf, MembersReturnWhileClientsHaveAllConnections) {
  const Options o = TestOptions();
  Settings s;
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, {}), "reserved_connections"), "(none)");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 15}, {}), "superuser_reserved_connections"), "'5'");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, {}), "reserved_connections"), "'3'");
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, {}), "superuser_reserved_connections"), "'3'");
  s.parameters = {{"Superuser_reserved_connections", "8"}, {"max_connections", "10"}};
  EXPECT_EQ(LastValue(*BuildConf({&o, &s, 16}, {}), "reserved_connections"), "(none)")
      << "it would not start";
}

TEST(Names, ParametersAsLiterals) {
  EXPECT_EQ(*WithLiterals("SELECT f($1, $2::int8), a ~ '^x{24}$' AND b = $1", {"it's", "5"}),
            "SELECT f('it''s', '5'::int8), a ~ '^x{24}$' AND b = 'it''s'");
  EXPECT_FALSE(WithLiterals("SELECT $1", {"a\\b"}).ok());
}

TEST(Conf, RoleIsReadBack) {
  const Options o = TestOptions();
  const Settings s;
  RoleState role;
  role.sync = "FIRST 2 (\"mainstay_barrier\",\"x\")";
  role.primary_conninfo = "host='h' passfile='/a b/it\\'s'";
  role.primary_slot = "ms_a";
  role.leader = "b";
  role.epoch = 7;
  role.names = {{"b", "c"}, 2};
  EXPECT_EQ(*ParseRole(*BuildConf({&o, &s, 15}, role)), role);
  EXPECT_FALSE(ParseRole("").ok());
  EXPECT_FALSE(ParseRole("# role: {\"schema\":1}\n").ok());
  EXPECT_FALSE(ParseRole("# role: nonsense\n").ok());
}

TEST(Conf, ProtectedAndUnsafeParametersAreRefusedTogether) {
  const std::string problems = CheckParameters({{"synchronous_standby_names", ""},
                                                {"FSYNC", "off"},
                                                {"wal_level", "minimal"},
                                                {"synchronous_commit", "local"},
                                                {"max_wal_senders", "2"},
                                                {"a b", "1"},
                                                {"ok", "x\ny"},
                                                {"mainstay.epoch", "9"},
                                                {"include_dir", "/x"},
                                                {"work_mem", "1MB"},
                                                {"wal_keep_size", "1GB"}});
  for (const char* name : {"synchronous_standby_names", "FSYNC", "wal_level", "synchronous_commit",
                           "max_wal_senders", "a b", ".ok", "mainstay.epoch", "include_dir"}) {
    EXPECT_NE(problems.find(name), std::string::npos) << name << "\n" << problems;
  }
  EXPECT_EQ(problems.find("work_mem"), std::string::npos);
  EXPECT_EQ(problems.find("wal_keep_size"), std::string::npos);
  EXPECT_EQ(CheckParameters({{"synchronous_commit", "remote_apply"},
                             {"wal_level", "logical"},
                             {"pg_stat_statements.max", "100"}}),
            "");
}

TEST(Conf, HbaHasNoTrustOverTheNetwork) {
  const Options o = TestOptions();
  Settings s;
  s.hba = {"hostssl app app 10.0.0.0/8 scram-sha-256"};
  const auto hba = BuildHba(o, s, "postgres");
  ASSERT_TRUE(hba.ok()) << hba.status();
  EXPECT_EQ(hba->find("trust"), std::string::npos);
  EXPECT_LT(hba->find("all reject"), hba->find("hostssl app"));
  EXPECT_LT(hba->find("hostssl app"), hba->find("host all all all scram-sha-256"));
  EXPECT_NE(hba->find("peer map=mainstay"), std::string::npos);
  EXPECT_EQ(BuildHba(o, s, "")->find("peer"), std::string::npos);
  for (const char* bad :
       {"host all all 0.0.0.0/0 trust", "hostnossl all all all \"trust\"", "host all all all TRUST",
        "include /x", "local all all peer\nhost all all all trust"}) {
    s.hba = {bad};
    EXPECT_FALSE(BuildHba(o, s, "postgres").ok()) << bad;
  }
  Options odd = o;
  odd.superuser = "po\"st\ngres";
  EXPECT_FALSE(BuildHba(odd, Settings(), "x").ok());
  EXPECT_NE(BuildIdent(o, "pg user").find("mainstay \"pg user\" \"postgres\""), std::string::npos);
}

TEST(Conf, IncludeOnceAndAtTheEnd) {
  EXPECT_EQ(WithInclude(""), "include 'mainstay.conf'\n");
  EXPECT_EQ(WithInclude("a = 1\n"), "a = 1\ninclude 'mainstay.conf'\n");
  EXPECT_EQ(WithInclude(WithInclude("a = 1\n\n\n")), "a = 1\ninclude 'mainstay.conf'\n");
  EXPECT_EQ(WithInclude("include 'mainstay.conf'\nport = 1"), "port = 1\ninclude 'mainstay.conf'\n");
  const std::string recovery = "a = 1\ninclude 'mainstay.conf'\ninclude 'mainstay.recovery.conf'\n";
  EXPECT_EQ(WithInclude(recovery), recovery) << "the restore's settings win for its time";
}

TEST(Conf, AlterSystemCannotOverride) {
  EXPECT_EQ(WithoutProtected("# Do not edit\nwork_mem = '1MB'\n Synchronous_Standby_Names = "
                             "''\nprimary_conninfo='x'\nmainstay.epoch = '1'\n"),
            "# Do not edit\nwork_mem = '1MB'\n");
  EXPECT_EQ(WithoutProtected(""), "");
}

TEST(Conf, AdoptedServersLeftoversAreRemoved) {
  EXPECT_EQ(
      WithoutLeftovers(
          "port = 5433\nrecovery_target_time = 'yesterday'\n Recovery_Target_Action='pause'\n"
          "#recovery_target = ''\nrecovery_target_timeline = 'latest'\nhba_file '/etc/pg_hba.conf'\n"
          "include_dir = 'conf.d'\nrecovery_min_apply_delay=1h\ndata_directory = '/old'\n"),
      "port = 5433\n#recovery_target = ''\nrecovery_target_timeline = 'latest'\ninclude_dir = 'conf.d'\n");
}

}  // namespace
}  // namespace mainstay::engine::postgres
