// Listings as the real services page them: long entries, empty pages, folders that stay.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "lib/store/object_store.h"
#include "test/store/fake_storages.h"

namespace mainstay::store {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class ListingTest : public ::testing::TestWithParam<std::string> {
 protected:
  void Fill(const std::string& prefix, int count) const {
    storage_->Control({{"fill", {{"prefix", absl::StrCat(prefix_, "/", prefix)}, {"count", count}}}});
  }
  absl::StatusOr<size_t> Count(const std::string& after = "") const {
    std::vector<std::string> names;
    const absl::Status status = store_->ListAll(
        "", after, [&](const ObjectInfo& object) { names.push_back(object.name); }, In(60s));
    if (!status.ok()) return status;
    EXPECT_TRUE(std::adjacent_find(names.begin(), names.end(), std::greater_equal<>()) == names.end());
    return names.size();
  }
  size_t Requests() const { return storage_->Control(Json::object())["requests"].size(); }

  const std::string prefix_ = std::string(500, 'p');
  const std::unique_ptr<FakeStorage> storage_ = MakeFakeStorage(GetParam());
  const std::unique_ptr<ObjectStore> store_ = *OpenObjectStore(
      {.url = storage_->Url("backups", prefix_), .credentials_dir = storage_->keys().path()});
};

TEST_P(ListingTest, ThousandsOfTheLongestNames) {
  const std::string stem = "wal/" + std::string(500, 'n');
  Fill(stem, 6000);
  EXPECT_EQ(Count().value_or(0), 6000u);
  EXPECT_EQ(Count(stem + "05499").value_or(0), 500u);
}

// XML needs five bytes for each "&".
TEST_P(ListingTest, NamesOfOthersThatFillAnAnswer) {
  Fill(std::string(500, '&'), 1200);
  Fill("ours", 3);
  EXPECT_EQ(Count().value_or(0), 3u);
}

TEST_P(ListingTest, GoesOnAfterEmptyPages) {
  Fill("wal/", 2500);
  storage_->Control({{"empty_pages", 2}});
  EXPECT_EQ(Count().value_or(0), 2500u);
  EXPECT_EQ(Count("wal/00999").value_or(0), 1500u);
  EXPECT_EQ(store_->List({"wal/", "wal/02000", 1}, In(20s)).value().at(0).name, "wal/02001");
}

TEST_P(ListingTest, ALookFurtherOnTakesFewRequests) {
  Fill("wal/", 500);
  EXPECT_EQ(store_->List({"wal/", "", 1}, In(20s)).value().at(0).name, "wal/00000");
  Requests();
  EXPECT_EQ(store_->List({"wal/", "wal/00400", 1}, In(20s)).value().at(0).name, "wal/00401");
  EXPECT_LE(Requests(), 2u);
}

TEST_P(ListingTest, WithoutATokenItGoesOnAfterTheLastNameOrFails) {
  if (GetParam() == "azure") GTEST_SKIP() << "there the last page is the one without a marker";
  Fill("wal/", 1500);
  storage_->Control({{"tokens", "none"}});
  EXPECT_EQ(Count().value_or(0), 1500u);
  storage_->Control({{"empty_pages", 1}});
  EXPECT_THAT(Count().status().ToString(), HasSubstr("incomplete listing"));
}

TEST_P(ListingTest, ATokenThatRepeatsIsAnError) {
  storage_->Control({{"tokens", "same"}});
  EXPECT_THAT(store_->List({}, In(3s)).status().ToString(), HasSubstr("incomplete listing"));
}

INSTANTIATE_TEST_SUITE_P(Every, ListingTest, ::testing::Values("s3", "azure", "gcs"),
                         [](const auto& kind) { return kind.param; });

class AzureFoldersTest : public ::testing::Test {
 protected:
  absl::Status Put(const std::string& name) { return store_->PutNew(name, Content::OfText("1"), In(20s)); }
  size_t Count() { return store_->List({}, In(20s)).value().size(); }
  Json Requests() const { return azure_.Control(Json::object())["requests"]; }

  const FakeAzure azure_{false};
  const std::unique_ptr<ObjectStore> store_ = *OpenObjectStore(azure_.Options());
};

TEST_F(AzureFoldersTest, EmptiedFoldersOfAHierarchicalNamespaceAreDeleted) {
  azure_.Control({{"options", {{"hierarchical", true}}}});
  for (const char* name : {"wal/1.tail/a", "wal/1.tail/b", "wal/2.tail/a", "wal/1.zst", "base/1/increment/a"})
    ASSERT_EQ(Put(name), absl::OkStatus());
  ASSERT_EQ(Count(), 5u);
  for (const char* name : {"wal/1.tail/a", "wal/2.tail/a", "base/1/increment/a"})
    EXPECT_EQ(store_->Delete(name, In(20s)), absl::OkStatus());
  EXPECT_EQ(store_->Delete("wal/1.zst/nothing", In(20s)), absl::OkStatus()) << "a blob is no folder";
  Requests();
  EXPECT_EQ(Count(), 2u);
  EXPECT_EQ(Requests().size(), 3u) << "the top, wal/ and wal/1.tail/";
}

TEST_F(AzureFoldersTest, InAFlatNamespaceABlobMayHaveTheNameOfAFolder) {
  ASSERT_EQ(Put("a"), absl::OkStatus());
  ASSERT_EQ(Put("a/b"), absl::OkStatus());
  ASSERT_EQ(Count(), 2u);
  EXPECT_EQ(store_->Delete("a/b", In(20s)), absl::OkStatus());
  EXPECT_EQ(Count(), 1u);
}

}  // namespace
}  // namespace mainstay::store
