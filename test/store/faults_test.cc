// What a storage and the way to it do wrong: nothing is lost, nothing is taken for written that is not.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/store/object_store.h"
#include "test/store/fake_storages.h"
#include "test/waits.h"

namespace mainstay::store {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class StorageFaultsTest : public ::testing::TestWithParam<std::string> {
 protected:
  std::unique_ptr<ObjectStore> Open(const std::string& bucket = "backups") {
    return *OpenObjectStore(storage_->Options(bucket));
  }
  absl::Status Put(const std::string& name, const std::string& text, Duration time = 20s) {
    return store_->PutNew(name, Content::OfText(text), In(time));
  }
  void Faults(const Json& faults) { storage_->Control({{"faults", faults}}); }

  const std::unique_ptr<FakeStorage> storage_ = MakeFakeStorage(GetParam());
  std::unique_ptr<ObjectStore> store_ = Open();
};

TEST_P(StorageFaultsTest, TriesAgainWhatMayPass) {
  ASSERT_TRUE(store_->RefusesOverwrites(In(10s)).value());
  Faults({"503", "500", "refuse"});
  EXPECT_EQ(Put("a", "1"), absl::OkStatus());
  Faults({"503", "503", "503", "503", "503", "503", "503", "503", "503", "503", "503"});
  const absl::Status late = Put("b", "1", 1s);
  EXPECT_TRUE(absl::IsUnavailable(late)) << late;
  EXPECT_THAT(std::string(late.message()), HasSubstr("SlowDown"));
  EXPECT_LE(storage_->Control({{"faults", Json::array()}})["requests"].size(), 10u) << "no pauses";
}

TEST_P(StorageFaultsTest, ATryThatTheDeadlineCutsShortHidesNoReason) {
  ASSERT_TRUE(store_->RefusesOverwrites(In(10s)).value());
  Faults({"503", "hang"});
  EXPECT_THAT(Put("a", "1", 1500ms).ToString(), HasSubstr("SlowDown"));
}

// The answer to a PUT is lost: the second try meets its own object and must not call it a stranger's.
TEST_P(StorageFaultsTest, ALostAnswerIsNoConflict) {
  ASSERT_TRUE(store_->RefusesOverwrites(In(10s)).value());
  Faults({"lost"});
  EXPECT_EQ(Put("a", "mine"), absl::OkStatus());
  EXPECT_EQ(GetText(store_.get(), "a", 100, In(10s)).value(), "mine");
}

// Larger than the buffers of the sockets, so the connection ends while the client still writes.
TEST_P(StorageFaultsTest, AnUploadThatBreaksOffIsSentAgain) {
  ASSERT_TRUE(store_->RefusesOverwrites(In(10s)).value());
  std::string text;
  for (int i = 0; i < 2'000'000; ++i) absl::StrAppend(&text, i);
  Faults({"drop", "drop", "drop", "lost"});
  EXPECT_EQ(Put("a", text, 60s), absl::OkStatus());
  EXPECT_EQ(storage_->Control(Json::object())["requests"].size(), 6u) << "five PUTs and a HEAD";
  EXPECT_TRUE(GetText(store_.get(), "a", text.size(), In(60s)).value() == text);
}

TEST_P(StorageFaultsTest, APassingErrorDoesNotSwitchConditionsOff) {
  for (const Json& faults :
       {Json::array({"400 RequestTimeout", "", "400 RequestTimeout"}), Json::array({"400 Unheard"}),
        Json::array({"400 Unheard", "", "400 ExpiredToken"}), Json::array({"400 ExpiredToken"}),
        Json::array({"400 Unheard", "400 Unheard"})}) {
    store_ = Open();
    ASSERT_EQ(store_->Delete("logs-in", In(10s)), absl::OkStatus());
    Faults(faults);
    EXPECT_TRUE(store_->RefusesOverwrites(In(10s)).value_or(true)) << faults;
    EXPECT_TRUE(store_->RefusesOverwrites(In(10s)).value()) << faults;
  }
}

TEST_P(StorageFaultsTest, AStorageThatRejectsConditionsIsUsedWithout) {
  for (const int code : {400, 501}) {
    store_ = Open();
    storage_->Control({{"reject_conditions", code}, {"forget", true}});
    EXPECT_FALSE(store_->RefusesOverwrites(In(10s)).value());
    EXPECT_EQ(Put("a", "1"), absl::OkStatus());
    EXPECT_TRUE(absl::IsAlreadyExists(Put("a", "2")));
  }
}

TEST_P(StorageFaultsTest, AReadGoesOnWhereItBrokeOff) {
  std::string text;
  for (int i = 0; i < 50'000; ++i) text += std::to_string(i);
  ASSERT_EQ(Put("a", text), absl::OkStatus());
  Faults({"cut", "503", "cut", "cut"});
  EXPECT_EQ(GetText(store_.get(), "a", text.size(), In(20s)).value(), text);
}

// Some storages answer a Range of everything with 200, as if there were none.
TEST_P(StorageFaultsTest, AWholeObjectIsAskedForWithoutARange) {
  ASSERT_EQ(Put("a", "content"), absl::OkStatus());
  storage_->Control(Json::object());
  EXPECT_EQ(GetText(store_.get(), "a", 100, In(10s)).value(), "content");
  const Json requests = storage_->Control(Json::object())["requests"];
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_THAT(requests[0].get<std::string>(), ::testing::StartsWith("GET /backups/some/prefix/a"));
  EXPECT_THAT(requests[0].get<std::string>(), ::testing::Not(HasSubstr("bytes=")));
}

TEST_P(StorageFaultsTest, ADamagedObjectIsNoticed) {
  ASSERT_EQ(Put("a", "content"), absl::OkStatus());
  Faults({"flip"});
  const auto got = GetText(store_.get(), "a", 100, In(10s));
  EXPECT_TRUE(absl::IsDataLoss(got.status())) << got.status();
}

TEST_P(StorageFaultsTest, ClocksMayDiffer) {
  storage_->Control({{"clock_offset", 7200}});
  EXPECT_EQ(Put("a", "1"), absl::OkStatus());
  storage_->Control({{"clock_offset", -86400}});
  EXPECT_EQ(Put("b", "1"), absl::OkStatus());
  storage_->Control({{"clock_offset", 0}});
  EXPECT_TRUE(absl::IsNotFound(store_->Get(
      "c", {}, [](absl::string_view) { return absl::OkStatus(); }, In(10s))));
}

TEST_P(StorageFaultsTest, RotatedKeysNeedNoRestart) {
  ASSERT_EQ(Put("a", "1"), absl::OkStatus());
  const std::string old = storage_->Secret();
  storage_->RotateKeys();
  const absl::Status refused = Put("b", "1");
  EXPECT_TRUE(absl::IsPermissionDenied(refused) || absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), ::testing::Not(HasSubstr(old)));
  storage_->WriteKeys();
  EXPECT_EQ(Put("b", "1"), absl::OkStatus());
}

// What is missing is a file here, not an object there.
TEST_P(StorageFaultsTest, MissingKeysAreNamed) {
  for (const auto& file : std::filesystem::directory_iterator(storage_->keys().path()))
    std::filesystem::remove(file.path());
  const absl::Status missing = store_->Delete("c", In(10s));
  EXPECT_TRUE(absl::IsFailedPrecondition(missing)) << missing;
  EXPECT_THAT(std::string(missing.message()), HasSubstr(storage_->keys().path()));
}

TEST_P(StorageFaultsTest, AMissingBucketIsNamed) {
  const absl::Status missing = Open("other")->PutNew("a", Content::OfText("1"), In(10s));
  EXPECT_TRUE(absl::IsFailedPrecondition(missing)) << missing;
  EXPECT_THAT(std::string(missing.message()), HasSubstr("make the "));
  EXPECT_TRUE(absl::IsFailedPrecondition(Open("other")->Delete("a", In(10s))));
}

TEST_P(StorageFaultsTest, ASilentServerIsLeftAtTheDeadline) {
  ASSERT_TRUE(store_->RefusesOverwrites(In(10s)).value());
  Faults({"hang"});
  const Stopwatch stopwatch;
  EXPECT_TRUE(absl::IsDeadlineExceeded(Put("a", "1", 300ms)));
  EXPECT_LT(stopwatch.Elapsed(), 1500ms);
}

INSTANTIATE_TEST_SUITE_P(Every, StorageFaultsTest, ::testing::Values("s3", "azure", "azure_sas", "gcs"),
                         [](const auto& kind) { return kind.param; });

TEST(Azure, ABlobUnderLegalHoldExists) {
  const FakeAzure azure(false);
  azure.Control({{"options", {{"legal_hold", true}}}});
  const auto store = *OpenObjectStore(azure.Options());
  EXPECT_EQ(store->PutNew("a", Content::OfText("1"), In(10s)), absl::OkStatus());
  EXPECT_EQ(store->PutNew("a", Content::OfText("1"), In(10s)), absl::OkStatus());
  EXPECT_TRUE(absl::IsAlreadyExists(store->PutNew("a", Content::OfText("2"), In(10s))));
}

TEST(S3, APolicyMayDemandEncryption) {
  const FakeS3 s3;
  const auto use = [&](const std::string& settings, const Json& faults = Json::array()) {
    StoreOptions options = s3.Options();
    options.url += settings;
    s3.Control({{"forget", true}, {"faults", faults}});
    const auto store = OpenObjectStore(options);
    if (!store.ok()) return store.status();
    const absl::Status put = (*store)->PutNew("a", Content::OfText("1"), In(10s));
    return put.ok() ? GetText(store->get(), "a", 10, In(10s)).status() : put;
  };
  s3.Control({{"options", {{"policy", {{"x-amz-server-side-encryption", "AES256"}}}}}});
  EXPECT_TRUE(absl::IsPermissionDenied(use("")));
  EXPECT_EQ(use("&sse=AES256"), absl::OkStatus());
  const std::string key = "arn:aws:kms:eu-west-1:123456789012:key/1234";
  const Json policy = {{"x-amz-server-side-encryption", "aws:kms"},
                       {"x-amz-server-side-encryption-aws-kms-key-id", key}};
  s3.Control({{"options", {{"policy", policy}}}});
  EXPECT_TRUE(absl::IsPermissionDenied(use("&sse=aws:kms")));
  const std::string kms = "&sse=aws:kms&sse-kms-key=" + key;
  EXPECT_EQ(use(kms), absl::OkStatus());
  EXPECT_EQ(use(kms, {"", "", "400 KMS.ThrottlingException"}), absl::OkStatus());
  EXPECT_THAT(use(kms, {"", "", "400 KMS.DisabledException"}).ToString(), HasSubstr("KMS.Disabled"));
}

TEST(OpenObjectStore, SaysWhatIsWrong) {
  const auto problem = [](const std::string& url, const std::string& keys = "/keys") {
    return std::string(OpenObjectStore({.url = url, .credentials_dir = keys}).status().message());
  };
  EXPECT_THAT(problem("backups"), HasSubstr("must begin with a scheme"));
  EXPECT_THAT(problem("ftp://x"), HasSubstr("there are file://, s3://, azure:// and gs://"));
  EXPECT_THAT(problem("file://backups"), HasSubstr("three slashes"));
  EXPECT_THAT(problem("s3:///x"), HasSubstr("names no bucket"));
  EXPECT_THAT(problem("s3://b", ""), HasSubstr("AWS_ACCESS_KEY_ID"));
  EXPECT_THAT(problem("s3://b?regoin=eu"), HasSubstr("regoin"));
  EXPECT_THAT(problem("s3://b?endpoint=minio:9000"), HasSubstr("must begin with a scheme"));
  EXPECT_THAT(problem("s3://b?endpoint=http://minio:9000/b"), HasSubstr("has a path"));
  EXPECT_THAT(problem("s3://b?path-style=maybe"), HasSubstr("true or false"));
  EXPECT_THAT(problem("s3://b?sse=yes"), HasSubstr("AES256 or aws:kms"));
  EXPECT_THAT(problem("s3://b?sse=AES256&sse-kms-key=k"), HasSubstr("needs sse=aws:kms"));
  EXPECT_THAT(problem("s3://b?sse=aws:kms&sse-kms-key=a%20b"), HasSubstr("ID or ARN"));
  for (const std::string proxy : {"", "proxy:3128", "https://proxy:3128", "http://proxy", "http://proxy:1/a"})
    EXPECT_THAT(problem("s3://b?proxy=" + proxy), HasSubstr("proxy=http://HOST:PORT")) << proxy;
  for (const std::string user : {"me:hidden@", "me:hidden%40", "me:hid/den@"}) {
    const std::string refused = problem("gs://b?proxy=http://" + user + "proxy:3128");
    EXPECT_THAT(refused, HasSubstr("user or a password"));
    EXPECT_THAT(refused, ::testing::Not(HasSubstr("hid")));
  }
  EXPECT_THAT(problem("s3://b/../c"), HasSubstr("begins with a dot"));
  EXPECT_THAT(problem("azure://account"), HasSubstr("azure://ACCOUNT/CONTAINER/PREFIX"));
  EXPECT_THAT(problem("azure://account/c", ""), HasSubstr("AZURE_STORAGE_KEY"));
  EXPECT_THAT(problem("gs://b", ""), HasSubstr("GOOGLE_APPLICATION_CREDENTIALS"));
  EXPECT_THAT(problem("gs://b?token-endpoint=ftp://x"), HasSubstr("token-endpoint"));
  const std::string secret = problem("s3://id:secret@b/c");
  EXPECT_THAT(secret, HasSubstr("put credentials into files"));
  EXPECT_THAT(secret, ::testing::Not(HasSubstr("secret@")));
  const auto good = OpenObjectStore({.url = "s3://b/c/", .credentials_dir = "/keys"});
  ASSERT_TRUE(good.ok()) << good.status();
  EXPECT_EQ((*good)->Describe(), "s3://b/c");
}

}  // namespace
}  // namespace mainstay::store
