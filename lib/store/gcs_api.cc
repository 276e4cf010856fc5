#include "lib/store/gcs_api.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/store/cached_credential.h"

namespace mainstay::store {
namespace {

constexpr char kGcsMd5[] = "x-goog-meta-mainstay-md5";

class GcsApi : public StorageApi {
 public:
  GcsApi(Place place, std::unique_ptr<TokenLogin> login)
      : StorageApi(std::move(place)), login_(std::move(login)) {}

  std::string Target(const std::string& key) const override {
    return absl::StrCat("/", place().bucket, "/", key);
  }
  net::Headers PutHeaders(const std::string& md5) const override {
    return {{"Content-MD5", absl::Base64Escape(md5)}, {kGcsMd5, Hex(md5)}};
  }
  std::pair<std::string, std::string> CreateOnlyHeader() const override {
    return {"x-goog-if-generation-match", "0"};
  }
  std::string WrittenMd5(const net::HttpAnswer& answer) const override { return answer.header(kGcsMd5); }
  std::string ListTarget(const PageQuery& page) const override {
    const std::string& marker = page.token.empty() ? page.after : page.token;
    return absl::StrCat("/", place().bucket, "?max-keys=", page.limit,
                        "&prefix=", net::PercentEncode(page.prefix),
                        marker.empty() ? "" : absl::StrCat("&marker=", net::PercentEncode(marker)));
  }
  absl::StatusOr<std::string> Sign(ApiRequest* request, int64_t unix_ms, MonoTime deadline) override {
    MAINSTAY_ASSIGN_OR_RETURN(std::string token,
                              token_.Get([&](Duration* valid) { return login_->Fetch(deadline, valid); }));
    request->http.headers.emplace_back("Date", FormatHttpDate(unix_ms));
    request->http.headers.emplace_back("Authorization", absl::StrCat("Bearer ", token));
    return token;
  }
  void Refused() override { token_.Forget(); }
  void Interrupt() override { login_->Interrupt(); }
  std::string Credentials() const override { return login_->Describe(); }

 private:
  const std::unique_ptr<TokenLogin> login_;
  CachedCredential<std::string> token_;
};

}  // namespace

std::unique_ptr<StorageApi> MakeGcsApi(Place place, std::unique_ptr<TokenLogin> login) {
  return std::make_unique<GcsApi>(std::move(place), std::move(login));
}

}  // namespace mainstay::store
