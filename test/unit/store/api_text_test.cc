// The storages' APIs without a server: signatures as Amazon's documentation has them, listings, errors, tokens.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/store/api_client.h"
#include "lib/store/aws_address.h"
#include "lib/store/cached_credential.h"
#include "lib/store/s3_sign.h"
#include "lib/store/storage_api.h"
#include "lib/store/storage_xml.h"
#include "lib/store/token_service.h"

namespace mainstay::store {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

// "Authenticating Requests: Using the Authorization Header", its four examples.
class AmazonsExamples : public ::testing::Test {
 protected:
  std::string Sign(net::HttpRequest request, absl::string_view body = "") const {
    SignS3({"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""}, "us-east-1",
           "examplebucket.s3.amazonaws.com", *ParseUtc("2013-05-24T00:00:00Z"), Hex(Sha256(body)), &request);
    return request.headers.back().second;
  }
};

TEST_F(AmazonsExamples, GetObject) {
  const std::string signature = Sign({.target = "/test.txt", .headers = {{"Range", "bytes=0-9"}}});
  EXPECT_THAT(signature, HasSubstr("SignedHeaders=host;range;x-amz-content-sha256;x-amz-date"));
  EXPECT_THAT(signature, EndsWith("=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
}
TEST_F(AmazonsExamples, PutObject) {
  const net::HttpRequest request{
      .method = "PUT",
      .target = "/test%24file.text",
      .headers = {{"Date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}};
  EXPECT_THAT(Sign(request, "Welcome to Amazon S3."),
              EndsWith("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}
TEST_F(AmazonsExamples, GetLifecycle) {
  EXPECT_THAT(Sign({.target = "/?lifecycle="}),
              EndsWith("=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
}
TEST_F(AmazonsExamples, ListObjects) {
  EXPECT_THAT(Sign({.target = "/?max-keys=2&prefix=J"}),
              EndsWith("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}
TEST_F(AmazonsExamples, TheQueryIsSortedByName) {
  EXPECT_EQ(Sign({.target = "/?prefix=J&max-keys=2"}), Sign({.target = "/?max-keys=2&prefix=J"}));
  EXPECT_EQ(Sign({.target = "/?lifecycle"}), Sign({.target = "/?lifecycle="}));
}

TEST(S3Listing, HasTheTokenOfAmazonOrGoogle) {
  for (const char* token : {"<ContinuationToken>old</ContinuationToken>"
                            "<NextContinuationToken>a&amp;/=</NextContinuationToken>",
                            "<Marker>old</Marker><NextMarker>a&amp;/=</NextMarker>"})
    EXPECT_EQ(ParseListing(absl::StrCat("<ListBucketResult>", token, "</ListBucketResult>"))->next, "a&/=");
}

TEST(S3Listing, Reads) {
  const auto listing = ParseListing(
      "<?xml version=\"1.0\"?>\n<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
      "<KeyCount>2</KeyCount><IsTruncated>true</IsTruncated>"
      "<Contents><Key>a&amp;b&#x2F;&#99;&lt;</Key><ETag>&quot;x&quot;</ETag><Size>17</Size>"
      "<LastModified>2026-12-24T00:15:00.123Z</LastModified></Contents>"
      "<Contents>\n <Size>0</Size><Key>\xc3\xbc</Key></Contents></ListBucketResult>");
  ASSERT_TRUE(listing.ok()) << listing.status();
  ASSERT_EQ(listing->objects.size(), 2u);
  EXPECT_EQ(listing->objects[0].name, "a&b/c<");
  EXPECT_EQ(listing->objects[0].size, 17u);
  EXPECT_EQ(listing->objects[0].written_ms, 1798071300123);
  EXPECT_EQ(listing->objects[1].written_ms, 0);
  EXPECT_EQ(listing->objects[1].name, "\xc3\xbc");
  EXPECT_TRUE(listing->truncated);
  EXPECT_FALSE(ParseListing("<html>a proxy</html>").ok());
  EXPECT_FALSE(ParseListing("<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>").ok());
}

TEST(AwsAddress, EachPartitionHasItsOwnDomain) {
  EXPECT_EQ(AwsEndpoint("s3", "eusc-de-east-1"), "https://s3.eusc-de-east-1.amazonaws.eu");
  EXPECT_EQ(AwsEndpoint("sts", "eusc-de-east-1"), "https://sts.eusc-de-east-1.amazonaws.eu");
  EXPECT_EQ(AwsEndpoint("s3", "eu-south-1"), "https://s3.eu-south-1.amazonaws.com");
  EXPECT_EQ(AwsEndpoint("s3", "us-gov-west-1"), "https://s3.us-gov-west-1.amazonaws.com");
  EXPECT_EQ(AwsEndpoint("s3", "us-isob-east-1"), "https://s3.us-isob-east-1.sc2s.sgov.gov");
  EXPECT_EQ(AwsEndpoint("s3", "ca-central-1"), "https://s3.ca-central-1.amazonaws.com");
  EXPECT_EQ(AwsEndpoint("s3", "cn-north-1"), "https://s3.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(AwsEndpoint("sts", "cn-northwest-1"), "https://sts.cn-northwest-1.amazonaws.com.cn");
}

TEST(Retries, EveryErrorOfTheServerMayPass) {
  for (int code = 500; code < 600; ++code) EXPECT_TRUE(IsRetryable(code, {})) << code;
  for (const int code : {301, 400, 403, 404, 412}) EXPECT_FALSE(IsRetryable(code, {})) << code;
}

TEST(AwsAddress, ABucketThatIsNoLabelStandsInThePath) {
  EXPECT_FALSE(NeedsPathStyle("company-backups-2"));
  for (const char* bucket : {"backups.company.example", "Backups", "old_backups"})
    EXPECT_TRUE(NeedsPathStyle(bucket)) << bucket;
}

TEST(S3Error, Reads) {
  const StorageError error =
      ParseError("<Error><Code>NoSuchKey</Code><Message>gone\r\nfor &quot;ever&quot;</Message></Error>");
  EXPECT_EQ(error.code, "NoSuchKey");
  EXPECT_EQ(error.message, "gone  for \"ever\"");
  EXPECT_EQ(ParseError("<html><Error/>").code, "");
  EXPECT_EQ(ParseError("<Error><Code>no\nword</Code></Error>").code, "");
}

TEST(FolderListing, Reads) {
  const auto listing = ParseFolderListing(
      "<?xml version=\"1.0\"?><EnumerationResults ContainerName=\"c\"><Blobs>"
      "<BlobPrefix><Name>w/a.tail/</Name></BlobPrefix>"
      "<Blob><Name>w/a-b</Name><Properties><Content-Length>17</Content-Length>"
      "<Last-Modified>Thu, 24 Dec 2026 00:15:00 GMT</Last-Modified></Properties></Blob>"
      "<Blob><Name>w/a0</Name><Properties><Content-Length>0</Content-Length></Properties></Blob></Blobs>"
      "<NextMarker>2!8!a&amp;b</NextMarker></EnumerationResults>");
  ASSERT_TRUE(listing.ok()) << listing.status();
  std::vector<std::string> names;
  for (const ObjectInfo& entry : listing->entries) names.push_back(entry.name);
  EXPECT_THAT(names, ::testing::ElementsAre("w/a-b", "w/a.tail/", "w/a0"));
  EXPECT_EQ(listing->entries[0].size, 17u);
  EXPECT_EQ(listing->entries[0].written_ms, 1798071300000);
  EXPECT_EQ(listing->next, "2!8!a&b");
  const auto empty = ParseFolderListing("<EnumerationResults><Blobs /><NextMarker /></EnumerationResults>");
  ASSERT_TRUE(empty.ok()) << empty.status();
  EXPECT_TRUE(empty->entries.empty() && empty->next.empty());
  EXPECT_FALSE(ParseFolderListing("<ListBucketResult></ListBucketResult>").ok());
}

TEST(Token, Reads) {
  Duration valid{};
  EXPECT_EQ(ParseToken(R"({"access_token": "ya29.x", "expires_in": 3599})", &valid).value(), "ya29.x");
  EXPECT_EQ(valid, std::chrono::seconds(3599));
  EXPECT_EQ(ParseToken(R"({"access_token": "eyJ0", "expires_in": "86399"})", &valid).value(), "eyJ0");
  EXPECT_EQ(valid, std::chrono::seconds(86399));
  for (const char* bad : {"{}", "[]", R"({"access_token": "a\r\nX: b"})", R"({"access_token": ""})",
                          R"({"access_token": "a", "expires_in": -1})"})
    EXPECT_FALSE(ParseToken(bad, &valid).ok()) << bad;
}

TEST(HttpDate, ReadsWhatItWrites) {
  const int64_t time = *ParseUtc("2026-12-24T00:15:00Z");
  EXPECT_EQ(FormatHttpDate(time), "Thu, 24 Dec 2026 00:15:00 GMT");
  EXPECT_EQ(ParseHttpDate(FormatHttpDate(time)), time);
  EXPECT_EQ(ParseHttpDate("yesterday"), std::nullopt);
}

// Fetched before it ends; while that fails the old one serves.
TEST(CachedCredential, KeepsWhatIsGood) {
  CachedCredential<std::string> token;
  int fetched = 0;
  Duration life = std::chrono::hours(1);
  absl::Status problem;
  const auto get = [&] {
    return token.Get([&](Duration* valid) -> absl::StatusOr<std::string> {
      if (!problem.ok()) return problem;
      *valid = life;
      return absl::StrCat("token ", ++fetched);
    });
  };
  EXPECT_EQ(get().value(), "token 1");
  EXPECT_EQ(get().value(), "token 1");
  token.Forget();
  life = Duration::zero();
  EXPECT_EQ(get().value(), "token 2");
  EXPECT_EQ(get().value(), "token 3") << "one that has ended is not used again";
  problem = absl::UnavailableError("away");
  EXPECT_FALSE(get().ok());
}

}  // namespace
}  // namespace mainstay::store
