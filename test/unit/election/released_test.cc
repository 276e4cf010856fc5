// Format 1 of the lock's record and of a member's persistent state, with every field that the released versions
// write. It opens in every later version, and members of two versions share the record: mend the code, not these texts.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "lib/election/persistent_state.h"
#include "lib/election/record.h"

namespace mainstay::election {
namespace {

void ExpectReleasedText(const Record& record, const std::string& state) {
  constexpr int64_t kWrittenMs = 1'790'000'000'000;
  const Document document = {
      R"({"holderIdentity":"","leaseDurationSeconds":1,"acquireTime":"2026-09-21T14:13:20Z",)"
      R"("renewTime":"2026-09-21T14:13:20Z","leaderTransitions":3})",
      "41", state};
  const DecodeResult decoded = Decode(document);
  EXPECT_EQ(decoded.record, record) << decoded.problem;
  EXPECT_EQ(Encode(record, kWrittenMs, kWrittenMs).state, state);
}

void ExpectReleasedText(const PersistentState& state, const std::string& line) {
  std::string problem;
  EXPECT_EQ(DecodePersistentState(line + "\n", &problem), state) << problem;
  EXPECT_EQ(EncodePersistentState(state), line + "\n");
}

TEST(ReleasedFormats, TheRecord) {
  Record record;
  record.cluster = "pg";
  record.cluster_id = "73";
  record.holder_name = "a";
  record.epoch = 3;
  record.base = 2;
  record.renewal = 41;
  record.change = 7;
  record.lease = std::chrono::milliseconds(2500);
  record.durability = Durability::kStrict;
  record.voters = {"b"};
  record.freeze = 1;
  record.members = {{"a", "a_u1_n1", "d1", "a:7000", "a:5432", 100, false},
                    {"b", "b_u2_n2", "d2", "b:7000", "b:5432", 50, true}};
  record.paused = true;
  record.pending = Pending{"id-1", "b"};
  record.release = {true, true, {3, 12345, 4}, "a"};
  record.history = {{3, "a", "candidate.take", 1'790'000'000'000}};
  const std::string of_4de502a =
      R"({"v":1,"cluster":"pg","cluster_id":"73","holder_name":"a","epoch":3,"base":2,"change":7,)"
      R"("lease_ms":2500,"durability":"strict","voters":["b"],"freeze":1,"members":[{"name":"a",)"
      R"("incarnation":"a_u1_n1","data_nonce":"d1","peer_address":"a:7000","db_address":"a:5432",)"
      R"("priority":100},{"name":"b","incarnation":"b_u2_n2","data_nonce":"d2","peer_address":"b:7000",)"
      R"("db_address":"b:5432","priority":50,"no_failover":true}],"paused":true,"pending":{"id":"id-1",)"
      R"("target":"b"},"release":{"released":true,"complete":true,"from":"a","final":{"lineage":3,)"
      R"("offset":12345,"timeline":4}},"history":[{"epoch":3,"holder":"a","reason":"candidate.take",)"
      R"("unix_ms":1790000000000}],"check":"dae7ca4ca2d8b7bf-dae7ca4ca2d8b7bf-541fa8a251719377"})";
  ExpectReleasedText(record, of_4de502a);

  record.failed_openings = {"b"};
  record.durability_asked = DurabilityRequest{Durability::kStrict, Durability::kAsync};
  const std::string of_09a8e5b7 =
      R"({"v":1,"cluster":"pg","cluster_id":"73","holder_name":"a","epoch":3,"base":2,"change":7,)"
      R"("lease_ms":2500,"durability":"strict","voters":["b"],"freeze":1,"members":[{"name":"a",)"
      R"("incarnation":"a_u1_n1","data_nonce":"d1","peer_address":"a:7000","db_address":"a:5432",)"
      R"("priority":100},{"name":"b","incarnation":"b_u2_n2","data_nonce":"d2","peer_address":"b:7000",)"
      R"("db_address":"b:5432","priority":50,"no_failover":true}],"paused":true,"pending":{"id":"id-1",)"
      R"("target":"b"},"release":{"released":true,"complete":true,"from":"a","final":{"lineage":3,)"
      R"("offset":12345,"timeline":4}},"failed_openings":["b"],"durability_asked":{"mode":"strict",)"
      R"("configured":"async"},"history":[{"epoch":3,"holder":"a","reason":"candidate.take",)"
      R"("unix_ms":1790000000000}],"check":"1afbb150927a9fd2-1afbb150927a9fd2-6169c8408ec43bbe"})";
  ExpectReleasedText(record, of_09a8e5b7);
}

// The released decoders refuse every "v" but 1. They would drop the site and open a cluster that follows.
TEST(ReleasedFormats, OnlyAClusterThatFollowsHasFormat2) {
  Record record;
  record.cluster = "pg";
  record.holder_name = "a";
  record.holder = "a_u1_n1";
  record.epoch = 3;
  record.lease = std::chrono::seconds(10);
  record.members = {{"a", "a_u1_n1", "d1", "a:7000", "a:5432", 100, false}};
  PersistentState state;
  const Site promoted = {.id = "0123456789abcdef", .since = 3, .turn = 1, .end = 900};
  const Site demoted = {"0123456789abcdef", 3, true, 2, "fedcba9876543210", 1900, true, true};
  for (const Site& site : {Site{}, promoted, demoted}) {
    record.site = state.site = site;
    const Document document = Encode(record, 1'790'000'000'000, 1'790'000'000'000);
    const std::string saved = EncodePersistentState(state);
    for (const std::string& text : {document.state, saved}) {
      EXPECT_EQ(text.substr(0, 7), site.following ? R"({"v":2,)" : R"({"v":1,)");
      EXPECT_EQ(text.find("site") == std::string::npos, site == Site{}) << text;
    }
    std::string problem;
    EXPECT_EQ(Decode(document).record, record) << Decode(document).problem;
    EXPECT_EQ(DecodePersistentState(saved, &problem), state) << problem;
  }
}

// A released agent would drop the hold, and with it the way back.
TEST(ReleasedFormats, AnUpgradeHasFormat2WhileAMemberIsHeld) {
  using enum Upgrade::Step;
  Record record;
  record.cluster = "pg";
  record.lease = std::chrono::seconds(10);
  PersistentState state;
  for (const Upgrade& upgrade :
       {Upgrade{}, Upgrade{kBegun, 15, 18, "", 0, 0, ""}, Upgrade{kDone, 15, 18, "73", 3, 900, "b"},
        Upgrade{kUndoing, 15, 18, "73", 3, 900, "b"}, Upgrade{kDone, 15, 18, "73", 3, 900, ""},
        Upgrade{kUndone, 15, 18, "74", 4, 900, ""}}) {
    record.upgrade = state.upgrade = upgrade;
    const Document document = Encode(record, 1'790'000'000'000, 1'790'000'000'000);
    const std::string saved = EncodePersistentState(state);
    for (const std::string& text : {document.state, saved}) {
      EXPECT_EQ(text.substr(0, 7), upgrade.held.empty() ? R"({"v":1,)" : R"({"v":2,)");
      EXPECT_EQ(text.find("upgrade") == std::string::npos, upgrade == Upgrade{}) << text;
    }
    std::string problem;
    EXPECT_EQ(Decode(document).record, record) << Decode(document).problem;
    EXPECT_EQ(DecodePersistentState(saved, &problem), state) << problem;
  }
}

TEST(ReleasedFormats, ADamagedUpgradeIsRefused) {
  PersistentState state;
  state.upgrade = {Upgrade::Step::kDone, 15, 18, "73", 3, 900, "b"};
  const std::string saved = EncodePersistentState(state);
  EXPECT_TRUE(saved.ends_with(
      R"("upgrade":{"step":"done","from":15,"to":18,"former_id":"73","since":3,"end":900,"held":"b"}})"
      "\n"))
      << saved;
  const std::pair<std::string, std::string> edits[] = {
      {R"("done")", R"("none")"}, {":15,", ":256,"},    {":18,", ":-1,"}, {R"("73")", "73"}, {":3,", ":-3,"},
      {R"("end":900,)", ""},      {R"("b")", R"("B!")"}};
  for (const auto& [good, bad] : edits) {
    std::string text = saved, problem;
    text.replace(text.rfind(good), good.size(), bad);
    EXPECT_EQ(DecodePersistentState(text, &problem), std::nullopt) << text;
    EXPECT_NE(problem.find("(upgrade)"), std::string::npos) << problem;
  }
}

TEST(ReleasedFormats, ThePersistentState) {
  PersistentState state;
  state.max_epoch = 9;
  state.promised = 8;
  state.promised_to = "b";
  state.lineage = 7;
  state.held = 6;
  state.detached = state.rolled_back = state.fenced = true;
  state.record_epoch = 5;
  state.record_change = 4;
  state.durability = Durability::kStrict;
  state.cluster_id = "73";
  state.known = {"a", "b"};
  const std::string of_4de502a =
      R"({"v":1,"max_epoch":9,"promised":8,"promised_to":"b","lineage":7,"held":6,"detached":true,)"
      R"("rolled_back":true,"fenced":true,"record_epoch":5,"record_change":4,"durability":"strict",)"
      R"("cluster_id":"73","known":["a","b"]})";
  ExpectReleasedText(state, of_4de502a);

  state.durability_asked = DurabilityRequest{Durability::kStrict, Durability::kAsync};
  const std::string of_09a8e5b7 =
      R"({"v":1,"max_epoch":9,"promised":8,"promised_to":"b","lineage":7,"held":6,"detached":true,)"
      R"("rolled_back":true,"fenced":true,"record_epoch":5,"record_change":4,"durability":"strict",)"
      R"("durability_asked":{"mode":"strict","configured":"async"},"cluster_id":"73","known":["a","b"]})";
  ExpectReleasedText(state, of_09a8e5b7);
}

}  // namespace
}  // namespace mainstay::election
