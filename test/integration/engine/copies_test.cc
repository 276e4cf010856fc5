// Reinitializing a member, with tablespaces outside of the data directory.
#include "test/integration/engine/cluster.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "lib/engine/postgres/datadir/tablespaces.h"

namespace mainstay::engine::postgres {
namespace {

namespace fs = std::filesystem;
using election::EngineOp;
using std::chrono::seconds;

class Copies : public testing::Test {
 protected:
  // Members on one machine, so each has a folder of its own below the common one.
  void Open() {
    c_.Open(0);
    fast_ = c_.root + "/fast";
    fs::create_directory(fast_);
    a_.Sql(absl::StrCat("CREATE TABLESPACE fast LOCATION '", fast_, "'"));
    a_.Sql("CREATE TABLE ts TABLESPACE fast AS SELECT generate_series(1, 10000) i");
    c_.FollowAndStream(b_, a_, 1);
  }
  static std::string Folder(Node& node) { return LinkedTablespaces(node.options.data_dir)->at(0).folder; }
  static std::string Rows(Node& node) { return node.Sql("SELECT count(*) FROM ts"); }

  Cluster c_;
  Node &a_ = c_[0], &b_ = c_[1];
  std::string fast_;
};

TEST_F(Copies, ATablespaceIsRecreatedBesideThePresentOne) {
  Open();
  const std::string first = Folder(b_);
  EXPECT_EQ(first, absl::StrCat(fast_, "/mainstay-b-", c_.cluster_id, "-1"));
  ASSERT_OK(b_.engine->Reinit(In(seconds(60))));
  EXPECT_TRUE(fs::exists(first));
  // What a copy left behind that was interrupted.
  fs::create_directories(absl::StrCat(fast_, "/mainstay-b-", c_.cluster_id, "-2/PG_15_202209061/5"));
  c_.FollowAndStream(b_, a_, 1);
  EXPECT_EQ(Folder(b_), absl::StrCat(fast_, "/mainstay-b-", c_.cluster_id, "-2"));
  EXPECT_EQ(Rows(b_), "10000");
  b_.ProbeUntil([&](const auto&) { return !fs::exists(first); });
  EXPECT_EQ(Rows(a_), "10000") << "the leader's folder is above";
}

TEST_F(Copies, TablespacesAreRewound) {
  Open();
  Node& d = c_[2];
  c_.FollowAndStream(d, a_, 1);
  const auto lead = [&](Node& node, election::Epoch epoch) {
    ASSERT_OK(node.engine->Freeze(c_.MemoryOf(epoch), In(seconds(10))));
    node.Arm(epoch);
    ASSERT_OK(node.engine->Promote(c_.Op(EngineOp::kPromote, epoch), In(seconds(10))));
  };
  for (Node* node : {&b_, &d}) ASSERT_OK(node->engine->Freeze(c_.MemoryOf(2), In(seconds(10))));
  a_.Sql("INSERT INTO ts SELECT generate_series(1, 500)");  // that nobody gets
  ASSERT_OK(a_.engine->Kill(In(seconds(5))));
  lead(b_, 2);
  c_.FollowAndStream(d, b_, 2);
  ASSERT_OK(d.engine->Freeze(c_.MemoryOf(3), In(seconds(10))));
  b_.Sql("INSERT INTO ts SELECT generate_series(1, 5000)");  // that d does not get
  ASSERT_OK(b_.engine->Kill(In(seconds(5))));
  lead(d, 3);
  d.Sql("INSERT INTO ts VALUES (0)");
  const std::string folder = Folder(b_);
  c_.FollowAndStream(b_, d, 3);
  EXPECT_EQ(Folder(b_), folder) << "it was cloned, not rewound";
  EXPECT_EQ(Rows(b_), "10001");
  // In the first member's folder lie those of the others: a rewind would remove them.
  c_.FollowAndStream(a_, d, 3);
  EXPECT_NE(Folder(a_), fast_);
  for (Node* node : {&a_, &b_, &d}) EXPECT_EQ(Rows(*node), "10001") << node->name;
}

TEST_F(Copies, AReinitThatCannotBeDoneChangesNothing) {
  Open();
  const std::string nonce = b_.Probe().data_nonce;
  ASSERT_OK(a_.engine->Kill(In(seconds(5))));
  const absl::Status away = b_.engine->Reinit(In(seconds(10)));
  EXPECT_TRUE(absl::IsUnavailable(away)) << away;
  EXPECT_EQ(away.message().substr(0, 50), "reinit not started, the existing data are kept: th") << away;
  const auto still = b_.Probe();
  EXPECT_FALSE(still.empty);
  EXPECT_EQ(still.state, election::DbState::kRunning);
  EXPECT_EQ(still.data_nonce, nonce);
}

}  // namespace
}  // namespace mainstay::engine::postgres
