// What every storage of objects must do, whichever it is: a directory, S3 (one that refuses to overwrite and one
// that does not), Azure, Google, and the real one that MAINSTAY_TEST_STORE names (test_real_storages.py starts
// some).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <thread>

#include "lib/base/wall_clock.h"
#include "lib/store/object_store.h"
#include "test/store/fake_storages.h"

namespace mainstay::store {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

class Storage {
 public:
  virtual ~Storage() = default;
  virtual StoreOptions Options() = 0;
};

class InDirectory : public Storage {
 public:
  StoreOptions Options() override { return {.url = "file://" + dir_.path()}; }

 private:
  TempDir dir_;
};

class InFake : public Storage {
 public:
  InFake(const std::string& kind, bool ignore_conditions) : storage_(MakeFakeStorage(kind)) {
    storage_->Control({{"ignore_conditions", ignore_conditions}});
  }
  StoreOptions Options() override { return storage_->Options(); }

 private:
  std::unique_ptr<FakeStorage> storage_;
};

class Real : public Storage {
 public:
  StoreOptions Options() override {
    return {.url = getenv("MAINSTAY_TEST_STORE"), .credentials_dir = getenv("MAINSTAY_TEST_KEYS")};
  }
};

std::unique_ptr<Storage> Make(const std::string& kind) {
  if (kind == "directory") return std::make_unique<InDirectory>();
  if (kind == "real") return std::make_unique<Real>();
  return std::make_unique<InFake>(kind, kind == "s3_overwrites");
}

std::vector<std::string> Kinds() {
  if (getenv("MAINSTAY_TEST_STORE") != nullptr) return {"real"};
  return {"directory", "s3", "s3_overwrites", "azure", "azure_sas", "gcs"};
}

class ObjectStoreTest : public ::testing::TestWithParam<std::string> {
 protected:
  void SetUp() override { store_ = Open(); }
  // Names of one test are under a prefix of its own: a real storage keeps what earlier ones left.
  std::string N(const std::string& name) const { return own_ + "/" + name; }
  std::unique_ptr<ObjectStore> Open() {
    auto store = OpenObjectStore(storage_->Options());
    EXPECT_TRUE(store.ok()) << store.status();
    return *std::move(store);
  }
  absl::Status Put(const std::string& name, const std::string& text) {
    return store_->PutNew(N(name), Content::OfText(text), In(20s));
  }
  absl::StatusOr<std::string> Get(const std::string& name, Range range = {}) {
    std::string out;
    const absl::Status status = store_->Get(
        N(name), range,
        [&](absl::string_view piece) {
          out.append(piece.data(), piece.size());
          return absl::OkStatus();
        },
        In(20s));
    if (!status.ok()) return status;
    return out;
  }
  std::vector<std::string> List(const std::string& prefix, const std::string& after = "",
                                size_t limit = 1000) {
    const auto listed = store_->List({N(prefix), after.empty() ? "" : N(after), limit}, In(20s));
    EXPECT_TRUE(listed.ok()) << listed.status();
    std::vector<std::string> out;
    for (const ObjectInfo& o : *listed) out.push_back(o.name.substr(own_.size() + 1));
    return out;
  }

  const std::unique_ptr<Storage> storage_ = Make(GetParam());
  const std::string own_ = "t" + RandomHex(8);
  std::unique_ptr<ObjectStore> store_;
};

TEST_P(ObjectStoreTest, WritesOnceAndReads) {
  std::string binary(200'000, '\0');
  for (size_t i = 0; i < binary.size(); ++i) binary[i] = static_cast<char>(i * i >> 3);
  EXPECT_EQ(Put("a/one", binary), absl::OkStatus());
  EXPECT_EQ(Put("a/empty", ""), absl::OkStatus());
  EXPECT_EQ(Get("a/one").value(), binary);
  EXPECT_EQ(Get("a/empty").value(), "");
  EXPECT_TRUE(absl::IsNotFound(Get("a/two").status())) << Get("a/two").status();
  EXPECT_TRUE(absl::IsNotFound(Get("a").status()));

  EXPECT_EQ(Put("a/one", binary), absl::OkStatus()) << "the same content again is no error";
  for (const std::string& other : {std::string("x"), std::string(binary.size(), 'x'), std::string()}) {
    const absl::Status refused = Put("a/one", other);
    EXPECT_TRUE(absl::IsAlreadyExists(refused)) << refused;
  }
  EXPECT_EQ(Get("a/one").value(), binary);
  const auto another = Open();  // which knows nothing of what the first one learned
  EXPECT_TRUE(absl::IsAlreadyExists(another->PutNew(N("a/one"), Content::OfText("y"), In(20s))));
  EXPECT_EQ(GetText(another.get(), N("a/one"), binary.size(), In(20s)).value(), binary);
  EXPECT_TRUE(absl::IsResourceExhausted(GetText(another.get(), N("a/one"), 1000, In(20s)).status()));
}

TEST_P(ObjectStoreTest, ReadsParts) {
  ASSERT_EQ(Put("digits", "0123456789"), absl::OkStatus());
  EXPECT_EQ(Get("digits", {0, 3}).value(), "012");
  EXPECT_EQ(Get("digits", {7, 100}).value(), "789");
  EXPECT_EQ(Get("digits", {4}).value(), "456789");
  EXPECT_EQ(Get("digits", {10}).value(), "");
  EXPECT_EQ(Get("digits", {3, 0}).value(), "");
  EXPECT_TRUE(absl::IsNotFound(Get("letters", {1, 2}).status()));
}

TEST_P(ObjectStoreTest, WritesAFile) {
  const TempDir dir;
  dir.Write("f", std::string(300'000, 'f') + "behind");
  const UniqueFd fd(open((dir.path() + "/f").c_str(), O_RDONLY | O_CLOEXEC));
  ASSERT_EQ(store_->PutNew(N("f"), Content::OfFile(fd.get(), 300'000), In(20s)), absl::OkStatus());
  EXPECT_EQ(Get("f").value(), std::string(300'000, 'f'));
  const absl::Status shorter = store_->PutNew(N("g"), Content::OfFile(fd.get(), 400'000), In(20s));
  EXPECT_TRUE(absl::IsDataLoss(shorter)) << shorter;
  EXPECT_TRUE(absl::IsNotFound(Get("g").status())) << "half an object";
}

TEST_P(ObjectStoreTest, ListsInOrderAfterAName) {
  // "-" and "." come before "/", digits after it: the order of whole names, not of directories.
  const std::vector<std::string> names = {"w/a",   "w/a-b", "w/a.tail/1", "w/a.tail/2", "w/a0",
                                          "w/b/c", "w/b0",  "wal",        "x"};
  for (auto it = names.rbegin(); it != names.rend(); ++it) ASSERT_EQ(Put(*it, *it), absl::OkStatus());
  EXPECT_EQ(List(""), names);
  EXPECT_THAT(List("w/a"), ElementsAre("w/a", "w/a-b", "w/a.tail/1", "w/a.tail/2", "w/a0"));
  EXPECT_THAT(List("w/a.tail/"), ElementsAre("w/a.tail/1", "w/a.tail/2"));
  EXPECT_THAT(List("", "w/a.tail/1"), ElementsAre("w/a.tail/2", "w/a0", "w/b/c", "w/b0", "wal", "x"));
  EXPECT_THAT(List("w/", "w/a.tail/zz", 2), ElementsAre("w/a0", "w/b/c"));
  EXPECT_THAT(List("w/", "w/b", 1), ElementsAre("w/b/c"));
  EXPECT_THAT(List("w/", "x"), ElementsAre());
  EXPECT_THAT(List("nothing"), ElementsAre());
  const auto sizes = store_->List({N("w/a.tail/"), "", 10}, In(20s));
  EXPECT_EQ(sizes->at(0).size, 10u);
  EXPECT_NEAR(static_cast<double>(sizes->at(0).written_ms), static_cast<double>(UnixMillis()), 300'000);
}

TEST_P(ObjectStoreTest, ListsMoreThanAPage) {
  if (GetParam() == "real") GTEST_SKIP() << "too many requests for a real one";
  for (int i = 0; i < 1010; ++i) ASSERT_EQ(Put(absl::StrCat("n/", 1000 + i), ""), absl::OkStatus());
  EXPECT_EQ(List("n/", "", 5000).size(), 1010u);
  EXPECT_EQ(List("n/", "n/2000", 5000).size(), 9u);
  EXPECT_EQ(List("n/", "", 1005).back(), "n/2004");
  std::vector<std::string> all;
  const auto add = [&](const ObjectInfo& object) { all.push_back(object.name); };
  ASSERT_EQ(store_->ListAll(N("n/"), N("n/1004"), add, In(60s)), absl::OkStatus());
  ASSERT_EQ(all.size(), 1005u);
  EXPECT_EQ(all.front(), N("n/1005"));
  EXPECT_TRUE(std::is_sorted(all.begin(), all.end()));
}

TEST_P(ObjectStoreTest, Deletes) {
  ASSERT_EQ(Put("d/e/f", "1"), absl::OkStatus());
  EXPECT_EQ(store_->Delete(N("d/e/f"), In(20s)), absl::OkStatus());
  EXPECT_EQ(store_->Delete(N("d/e/f"), In(20s)), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(Get("d/e/f").status()));
  EXPECT_EQ(Put("d/e", "2"), absl::OkStatus()) << "nothing of the former name is in the way";
  EXPECT_EQ(Get("d/e").value(), "2");
}

TEST_P(ObjectStoreTest, RefusesNamesThatLeadElsewhere) {
  for (const char* name :
       {"", "/a", "a/", "a//b", "../a", "a/../b", ".hidden", "a b", "a\nb", "a?b", "\xc3\xbc"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(store_->PutNew(name, Content::OfText("x"), In(20s)))) << name;
    EXPECT_TRUE(absl::IsInvalidArgument(store_->Delete(name, In(20s)))) << name;
  }
  EXPECT_TRUE(absl::IsInvalidArgument(store_->PutNew(std::string(513, 'a'), Content::OfText("x"), In(20s))));
}

// Twelve writers of one name, each with content of its own: one wins, and what it wrote stays. Not where the
// storage cannot say no: there the archive never lets two write one name with different content.
TEST_P(ObjectStoreTest, OneOfManyWritersWins) {
  const bool refuses = store_->RefusesOverwrites(In(20s)).value();
  if (GetParam() != "real") {
    EXPECT_EQ(refuses, GetParam() != "s3_overwrites");
  } else if (const char* const overwrites = getenv("MAINSTAY_TEST_OVERWRITES")) {
    EXPECT_EQ(refuses, absl::string_view(overwrites) != "true");
  }
  if (!refuses) GTEST_SKIP() << "this storage overwrites";
  std::vector<std::unique_ptr<ObjectStore>> stores;
  for (int i = 0; i < 12; ++i) stores.push_back(Open());
  std::vector<absl::Status> said(stores.size());
  std::vector<std::thread> writers;
  for (size_t i = 0; i < stores.size(); ++i) {
    writers.emplace_back([&, i] {
      said[i] = stores[i]->PutNew(N("race"), Content::OfText(absl::StrCat("writer ", i)), In(30s));
    });
  }
  for (std::thread& w : writers) w.join();
  std::string winner;
  for (size_t i = 0; i < said.size(); ++i) {
    if (said[i].ok()) {
      EXPECT_EQ(winner, "") << "two were told that they had written it";
      winner = absl::StrCat("writer ", i);
    } else {
      EXPECT_TRUE(absl::IsAlreadyExists(said[i])) << said[i];
    }
  }
  EXPECT_EQ(Get("race").value(), winner);
}

TEST_P(ObjectStoreTest, KeepsItsDeadlineAndEndsWhenInterrupted) {
  EXPECT_FALSE(store_->PutNew(N("late"), Content::OfText("x"), BootClock().Now()).ok());
  EXPECT_TRUE(absl::IsNotFound(Get("late").status()));
  store_->Interrupt();
  EXPECT_TRUE(absl::IsCancelled(Put("after", "x"))) << Put("after", "x");
  EXPECT_TRUE(absl::IsCancelled(Get("after").status()));
}

INSTANTIATE_TEST_SUITE_P(Every, ObjectStoreTest, ::testing::ValuesIn(Kinds()),
                         [](const auto& kind) { return kind.param; });

}  // namespace
}  // namespace mainstay::store
