// Growing volumes: the settings, Kubernetes' claims, and the decisions, against a fake storage.
#include "agent/runtime/volume_grower.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

namespace mainstay::agent {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr uint64_t kGib = uint64_t{1} << 30;

class Growing : public testing::Test, public VolumeApi {
 protected:
  Growing() {
    for (const char* name : {"data-a", "data-b", "data-c"})
      claims_[name] = {
          .name = name, .version = "1", .in_use = true, .request = 10 * kGib, .capacity = 10 * kGib};
  }
  void Configure(uint64_t size_gi, uint64_t limit_gi) {
    rule_.size = size_gi * kGib;
    rule_.limit = limit_gi * kGib;
    grower_ = VolumeGrower(rule_);
  }
  void Pass(Duration time) {
    for (const Duration end = elapsed_ + time; elapsed_ < end; elapsed_ += seconds(5)) {
      const int64_t unix_ms = 1'800'000'000'000 + elapsed_ / std::chrono::milliseconds(1);
      unix_ms_ = unix_ms;
      grower_.Step(this, MonoTime::FromNanos(1) + elapsed_, unix_ms);
    }
  }
  void DriverActs() {
    for (auto& [name, claim] : claims_) claim.capacity = claim.request;
    total_ = own().capacity;
  }
  kube::Claim& own() { return claims_["data-a"]; }
  std::vector<uint64_t> Requests() const {
    std::vector<uint64_t> out;
    for (const auto& [name, claim] : claims_) out.push_back(claim.request / kGib);
    return out;
  }

  DiskSpace Measure(const std::string& /*path*/) override { return {total_, total_ - used_}; }
  absl::StatusOr<kube::Claim> GetClaim(const std::string& name) override {
    ++calls_;
    if (on_get_) on_get_();
    if (!claims_.contains(name)) return absl::NotFoundError("no " + name);
    return claims_[name];
  }
  absl::Status Resize(const kube::Claim& claim, uint64_t bytes, bool dry_run) override {
    ++calls_;
    if (!refusal_.ok() || dry_run) return refusal_;
    EXPECT_GT(bytes, claim.request);
    claims_[claim.name].request = bytes;
    claims_[claim.name].requested_unix_ms = unix_ms_;
    return absl::OkStatus();
  }
  void Report(const std::string& /*sentence*/) override {}

  GrowthRule rule_ = {.pod = "a",
                      .claim = "data-a",
                      .other_claims = {"data-b", "data-c"},
                      .growth = {.threshold_percent = 80, .step_percent = 25, .pause = minutes(10)}};
  VolumeGrower grower_{rule_};
  std::map<std::string, kube::Claim> claims_;
  uint64_t total_ = 10 * kGib, used_ = kGib;
  absl::Status refusal_;
  std::function<void()> on_get_;
  Duration elapsed_{};
  int64_t unix_ms_ = 0;
  int calls_ = 0;
};

using Sizes = std::vector<uint64_t>;

TEST_F(Growing, ToTheSizeAndThenAsksNoMore) {
  used_ = total_;
  Configure(20, 0);
  Pass(seconds(20));
  EXPECT_EQ(Requests(), (Sizes{20, 10, 10}));
  DriverActs();
  Pass(seconds(5));
  calls_ = 0;
  Pass(minutes(600));
  EXPECT_EQ(calls_, 0);
  EXPECT_EQ(grower_.Warning(), "");
}

TEST_F(Growing, NotAVolumeThatIsLargerThanItsRequest) {
  own().capacity = 40 * kGib;
  Configure(20, 0);
  Pass(minutes(10));
  EXPECT_EQ(Requests(), (Sizes{10, 10, 10}));
  EXPECT_EQ(calls_, 1);
}

TEST_F(Growing, ARefusalIsToldAndTriedAgainRarely) {
  refusal_ = absl::UnimplementedError("");
  Configure(20, 0);
  Pass(minutes(60));
  EXPECT_THAT(grower_.Warning(), HasSubstr("from 10Gi to 20Gi: its storage class does not allow expansion"));
  EXPECT_LT(calls_, 70);
  refusal_ = absl::AbortedError("conflict");
  Pass(minutes(2));
  EXPECT_EQ(grower_.Warning(), "");
  refusal_ = absl::OkStatus();
  Pass(minutes(2));
  EXPECT_EQ(own().request, 20 * kGib);
}

TEST_F(Growing, ADriverThatIsLateOrFails) {
  Configure(20, 0);
  Pass(minutes(2));
  EXPECT_EQ(grower_.Warning(), "");
  Pass(minutes(4));
  EXPECT_THAT(grower_.Warning(), HasSubstr("`kubectl describe pvc data-a`"));
  own().waits_for_node = true;
  Pass(minutes(2));
  EXPECT_THAT(grower_.Warning(), HasSubstr("`kubectl delete pod a`"));
  own().resize_error = "too large";
  Pass(minutes(2));
  EXPECT_THAT(grower_.Warning(), HasSubstr("has not grown from 10Gi to 20Gi: too large."));
  DriverActs();
  Pass(seconds(5));
  EXPECT_EQ(grower_.Warning(), "");
}

TEST_F(Growing, AllMembersByStepsWithPausesUpToTheLimit) {
  Configure(10, 15);
  Pass(minutes(60));
  EXPECT_EQ(calls_, 4) << "three claims and a dry run";
  used_ = 8 * kGib;
  Pass(seconds(5));
  EXPECT_EQ(Requests(), (Sizes{13, 13, 13}));
  DriverActs();
  used_ = 12 * kGib;
  Configure(10, 15);  // the pause outlasts the agent
  Pass(minutes(9));
  EXPECT_EQ(Requests(), (Sizes{13, 13, 13}));
  Pass(minutes(2));
  EXPECT_EQ(Requests(), (Sizes{15, 15, 15}));
  DriverActs();
  Pass(seconds(5));
  EXPECT_THAT(grower_.Warning(), HasSubstr("has reached its limit of 15Gi"));
  calls_ = 0;
  used_ = kGib;
  Pass(minutes(60));
  EXPECT_EQ(grower_.Warning(), "");
  EXPECT_EQ(calls_, 0);
}

TEST_F(Growing, OneRequestAtATime) {
  rule_.growth = {.threshold_percent = 80, .step_bytes = 5 * kGib};
  Configure(10, 100);
  used_ = total_;
  Pass(minutes(60));
  EXPECT_EQ(Requests(), (Sizes{15, 15, 15}));
}

TEST_F(Growing, NoSecondStepIfAnotherMemberGrewItMeanwhile) {
  rule_.growth.pause = Duration::zero();
  Configure(10, 100);
  used_ = 9 * kGib;
  for (auto& [name, claim] : claims_) claim.request = 13 * kGib;
  on_get_ = [this] { DriverActs(); };
  Pass(minutes(1));
  EXPECT_EQ(Requests(), (Sizes{13, 13, 13}));
}

TEST_F(Growing, ANewMemberCatchesUpWithinTheLimit) {
  claims_["data-b"].request = claims_["data-b"].capacity = 70 * kGib;
  claims_.erase("data-c");
  Configure(10, 50);
  Pass(seconds(5));
  EXPECT_EQ(Requests(), (Sizes{50, 70}));
}

TEST_F(Growing, AClassThatCannotIsToldBeforeItMatters) {
  refusal_ = absl::UnimplementedError("");
  Configure(10, 50);
  Pass(seconds(5));
  EXPECT_THAT(grower_.Warning(), HasSubstr("cannot grow by itself: its storage class"));
}

TEST_F(Growing, NotFurtherIfTheFileSystemStaysSmall) {
  own().request = own().capacity = 20 * kGib;
  used_ = total_;
  Configure(10, 100);
  Pass(minutes(60));
  EXPECT_EQ(own().request, 20 * kGib);
  EXPECT_THAT(grower_.Warning(), HasSubstr("has 20Gi, but its file system only 10240 MB"));
}

TEST(Claims, Quantities) {
  const std::map<std::string, uint64_t> good = {{"10Gi", 10 * kGib},
                                                {"1500M", 1'500'000'000},
                                                {"1e10", 10'000'000'000},
                                                {"1.5Ki", 1536},
                                                {"7", 7},
                                                {"1288490188800m", 1'288'490'189},
                                                {"1E", 1'000'000'000'000'000'000}};
  for (const auto& [text, bytes] : good) {
    EXPECT_EQ(kube::ParseQuantity(text), bytes) << text;
    EXPECT_EQ(kube::ParseQuantity(kube::FormatQuantity(bytes)), bytes) << text;
  }
  for (const char* bad : {"", "Gi", "-1Gi", "10GB", "nan", "inf", "1e999", "9Ei", " 1"})
    EXPECT_EQ(kube::ParseQuantity(bad), std::nullopt) << bad;
}

TEST(Claims, OneThatDoesNotGrow) {
  const auto claim = kube::ParseClaim(Json::parse(R"({"metadata": {"name": "data-a", "resourceVersion": "7"},
    "spec": {"resources": {"requests": {"storage": "20Gi"}}},
    "status": {"phase": "Bound", "capacity": {"storage": "10Gi"}, "conditions": [
      {"type": "FileSystemResizePending", "status": "True"},
      {"type": "NodeResizeError", "status": "True", "message": "no resize2fs"}]}})"));
  ASSERT_TRUE(claim.ok()) << claim.status();
  EXPECT_TRUE(claim->in_use && claim->waits_for_node);
  EXPECT_EQ(claim->capacity, 10 * kGib);
  EXPECT_EQ(claim->resize_error, "no resize2fs");
  EXPECT_EQ(kube::ResizePatch(*claim, 30 * kGib, 0)["metadata"]["resourceVersion"], "7");
}

TEST(VolumeSettings, AreChecked) {
  const auto problems = [](const std::string& lock, const std::string& volumes) {
    const std::string text = "cluster: x\nname: a\nengine: fake\nelection: " + lock + "\nvolumes: " + volumes;
    return LoadConfigText(text, "m.yaml", {}, nullptr).Problems();
  };
  const std::string kube = "{lock: configmap}";
  EXPECT_EQ(problems(kube, "{data: {size: 10Gi, limit: 1Ti}, step: 5Gi, pause: 0s}"), "");
  EXPECT_THAT(problems("{path: /x}", "{data: {size: 10Gi}}"), HasSubstr("works only on Kubernetes"));
  EXPECT_THAT(problems(kube, "{data: {size: 10}}"), HasSubstr("m.yaml:5: volumes.data.size"));
  EXPECT_THAT(problems(kube, "{data: {size: 10Gi, limit: 5Gi}}"),
              HasSubstr("is less than volumes.data.size"));
  EXPECT_THAT(problems(kube, "{wal: {size: 10Gi}}"), HasSubstr("set postgresql.wal_dir"));
  EXPECT_THAT(problems(kube, "{threshold: 100}"), HasSubstr("from 1 to 99"));
  EXPECT_THAT(problems(kube, "{step: 25}"), HasSubstr("is not a step"));
}

}  // namespace
}  // namespace mainstay::agent
