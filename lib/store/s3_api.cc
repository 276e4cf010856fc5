#include "lib/store/s3_api.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/store/s3_sign.h"

namespace mainstay::store {
namespace {

constexpr char kS3Md5[] = "x-amz-meta-mainstay-md5";

class S3Api : public StorageApi {
 public:
  S3Api(Place place, S3Options options) : StorageApi(std::move(place)), options_(std::move(options)) {}

  std::string Target(const std::string& key) const override { return absl::StrCat(Bucket(), "/", key); }
  net::Headers PutHeaders(const std::string& md5) const override;
  std::pair<std::string, std::string> CreateOnlyHeader() const override { return {"If-None-Match", "*"}; }
  std::string WrittenMd5(const net::HttpAnswer& answer) const override { return answer.header(kS3Md5); }
  std::string ListTarget(const PageQuery& page) const override;
  absl::StatusOr<std::string> Sign(ApiRequest* request, int64_t unix_ms, MonoTime deadline) override;
  std::string Advice(const net::HttpAnswer& answer, const StorageError& error) const override;
  std::string Credentials() const override { return options_.login->Describe(); }
  void Refused() override { options_.login->Forget(); }
  void Interrupt() override { options_.login->Interrupt(); }

 private:
  std::string Bucket() const { return options_.path_style ? absl::StrCat("/", place().bucket) : ""; }

  const S3Options options_;
};

net::Headers S3Api::PutHeaders(const std::string& md5) const {
  net::Headers headers = {{"Content-MD5", absl::Base64Escape(md5)}, {kS3Md5, Hex(md5)}};
  if (!options_.sse.empty()) headers.emplace_back("x-amz-server-side-encryption", options_.sse);
  if (!options_.sse_kms_key.empty())
    headers.emplace_back("x-amz-server-side-encryption-aws-kms-key-id", options_.sse_kms_key);
  return headers;
}

std::string S3Api::ListTarget(const PageQuery& page) const {
  const std::string bucket = Bucket();
  std::string target = absl::StrCat(bucket.empty() ? "/" : bucket, "?list-type=2&max-keys=", page.limit,
                                    "&prefix=", net::PercentEncode(page.prefix));
  if (!page.token.empty())
    return absl::StrCat(target, "&continuation-token=", net::PercentEncode(page.token));
  if (!page.after.empty()) return absl::StrCat(target, "&start-after=", net::PercentEncode(page.after));
  return target;
}

absl::StatusOr<std::string> S3Api::Sign(ApiRequest* request, int64_t unix_ms, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const S3Keys keys, options_.login->Get(deadline));
  const std::string payload = request->payload.empty() ? kUnsignedPayload : request->payload;
  SignS3(keys, options_.region, place().server.Authority(), unix_ms, payload, &request->http);
  return absl::StrCat(keys.id, "\n", keys.secret, "\n", keys.session_token);
}

std::string S3Api::Advice(const net::HttpAnswer& answer, const StorageError& error) const {
  if (answer.code / 100 != 3 && error.code != "AuthorizationHeaderMalformed") return "";
  const std::string region = answer.header("x-amz-bucket-region");
  return absl::StrCat("set the bucket's region in the URL: ?region=", region.empty() ? "..." : region);
}

}  // namespace

std::unique_ptr<StorageApi> MakeS3Api(Place place, S3Options options) {
  if (!options.path_style) place.server.host = absl::StrCat(place.bucket, ".", place.server.host);
  return std::make_unique<S3Api>(std::move(place), std::move(options));
}

}  // namespace mainstay::store
