// Settings of which a standby may not have less than its primary.
#include "lib/engine/postgres/conf/standby_minimums.h"

#include <gtest/gtest.h>

namespace mainstay::engine::postgres {
namespace {

Settings With(const char* value) {
  Settings s;
  s.parameters["Max_Connections"] = value;
  return s;
}

TEST(StandbyMinimums, AStandbyIsHeldUpWhereLessIsConfigured) {
  EXPECT_EQ(ConfiguredMinimums({}, {{"max_connections", 1}}).at("max_connections"), 100);
  const StandbyMinimums least = {{"max_connections", 100}, {"max_locks_per_transaction", 128}};
  EXPECT_EQ(RaisedToMinimums(With("50"), least), least);
  EXPECT_EQ(RaisedToMinimums(With("200"), least), (StandbyMinimums{{"max_locks_per_transaction", 128}}));
}

TEST(StandbyMinimums, ARestartIsDueOnceThePrimaryHasTheValue) {
  const StandbyMinimums configured = ConfiguredMinimums(With("50"), {});
  const auto due = [&](int64_t runs, int64_t primary) {
    return StandbyRestartDue({{"max_connections", runs}}, configured, {{"max_connections", primary}});
  };
  EXPECT_EQ(due(100, 100), "") << "not lowered there yet";
  EXPECT_EQ(due(100, 50), "max_connections = 50 instead of 100");
  EXPECT_EQ(due(100, 70), "max_connections = 70 instead of 100");
  EXPECT_EQ(due(50, 50), "");
  EXPECT_EQ(due(50, 200), "max_connections = 200 instead of 50") << "replay stands still";
  EXPECT_TRUE(BelowMinimums({{"max_connections", 50}}, {{"max_connections", 200}}));
  EXPECT_FALSE(BelowMinimums({{"max_connections", 200}}, {{"max_connections", 200}}));
}

TEST(StandbyMinimums, APrimaryRestartsOnlyForWhatItCouldNotHaveBefore) {
  const StandbyMinimums configured = ConfiguredMinimums(With("50"), {});
  const StandbyMinimums running = {{"max_connections", 100}};
  EXPECT_EQ(PrimaryRestartDue(running, configured, {}), "") << "lowered after its start: people choose when";
  EXPECT_EQ(PrimaryRestartDue(running, configured, running), "max_connections = 50 instead of 100");
  EXPECT_EQ(PrimaryRestartDue({{"max_connections", 50}}, configured, running), "");
}

TEST(StandbyMinimums, AlterSystemGivesAStandbyNoLess) {
  const std::string text =
      "# Do not edit\nmax_connections = '50'\nwork_mem = '8MB'\nmax_wal_senders = '40'\n";
  const StandbyMinimums least = {{"max_connections", 100}, {"max_wal_senders", 20}};
  EXPECT_EQ(WithoutLowerValues(text, least), "# Do not edit\nwork_mem = '8MB'\nmax_wal_senders = '40'\n");
  EXPECT_EQ(WithoutLowerValues(text, {}), text);
}

TEST(StandbyMinimums, TheServerIsAskedForItsDefaults) {
  const StandbyMinimums locks = {{"max_locks_per_transaction", 128}};
  const StandbyMinimums least = {
      {"max_connections", 100}, {"max_locks_per_transaction", 128}, {"max_prepared_transactions", 0}};
  EXPECT_EQ(LeftToDefaults({}, least), locks);
  EXPECT_TRUE(LeftToDefaults({.parameters = {{"max_locks_per_transaction", "64"}}}, least).empty());
  EXPECT_EQ(PrimaryRestartDue(locks, ConfiguredMinimums({}, locks), locks), "") << "as on 19";
  EXPECT_EQ(PrimaryRestartDue(locks, ConfiguredMinimums({}, {{"max_locks_per_transaction", 64}}), locks),
            "max_locks_per_transaction = 64 instead of 128");
}

}  // namespace
}  // namespace mainstay::engine::postgres
