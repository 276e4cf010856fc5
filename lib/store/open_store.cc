// Opens the backup storage that a URL names (backup.url: s3://, azure://, gs://, file://) and validates the
// URL's settings.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/store/aws_address.h"
#include "lib/store/azure_api.h"
#include "lib/store/directory_store.h"
#include "lib/store/gcs_api.h"
#include "lib/store/object_store.h"
#include "lib/store/open_login.h"
#include "lib/store/remote_store.h"
#include "lib/store/route.h"
#include "lib/store/s3_api.h"
#include "lib/store/url_settings.h"

namespace mainstay::store {
namespace {

// "/db/" -> "db"
std::string Trimmed(absl::string_view path) {
  while (!path.empty() && path.front() == '/') path.remove_prefix(1);
  while (!path.empty() && path.back() == '/') path.remove_suffix(1);
  return std::string(path);
}

// The prefix of all names is a name itself, or empty.
absl::Status CheckPrefix(const std::string& prefix) {
  if (prefix.empty() || IsObjectName(prefix)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the path \"", prefix,
      "\" of the storage's URL may have letters, digits and ._- between its slashes, and no part "
      "that begins with a dot"));
}

bool IsWord(absl::string_view text) { return IsObjectName(text) && !absl::StrContains(text, '/'); }

absl::Status TakeEncryption(UrlSettings* settings, S3Options* s3) {
  s3->sse = settings->Take("sse", "");
  s3->sse_kms_key = settings->Take("sse-kms-key", "");
  if (!s3->sse.empty() && s3->sse != "AES256" && s3->sse != "aws:kms")
    return absl::InvalidArgumentError("sse of the storage's URL must be AES256 or aws:kms");
  if (s3->sse_kms_key.empty()) return absl::OkStatus();
  if (s3->sse != "aws:kms")
    return absl::InvalidArgumentError("sse-kms-key of the storage's URL needs sse=aws:kms");
  if (!IsCredential(s3->sse_kms_key))
    return absl::InvalidArgumentError("sse-kms-key of the storage's URL must be a key's ID or ARN");
  return absl::OkStatus();
}

// The URL's host and path are bucket and prefix.
absl::StatusOr<Place> BucketPlace(const net::Url& url, const std::string& usual_endpoint,
                                  UrlSettings* settings) {
  Place place;
  if (url.host.empty() || url.port != 0)
    return absl::InvalidArgumentError(
        absl::StrCat("the storage's URL names no bucket; write ", url.scheme, "://BUCKET/PREFIX"));
  place.bucket = url.host;
  place.prefix = Trimmed(url.path);
  MAINSTAY_RETURN_IF_ERROR(CheckPrefix(place.prefix));
  MAINSTAY_ASSIGN_OR_RETURN(place.server, settings->TakeEndpoint("endpoint", usual_endpoint));
  if (place.server.path.size() > 1)
    return absl::InvalidArgumentError(
        "the endpoint of the storage's URL has a path; write https://HOST[:PORT]");
  place.server.path.clear();
  place.url = absl::StrCat(url.scheme, "://", place.bucket, place.prefix.empty() ? "" : "/", place.prefix);
  return place;
}

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3(const net::Url& url, const StoreOptions& options) {
  UrlSettings settings(url.query);
  S3Options s3;
  s3.region = settings.Take("region", "us-east-1");
  if (!IsWord(s3.region))
    return absl::InvalidArgumentError(
        "the region of the storage's URL is invalid; write one such as region=eu-west-1");
  const std::string path_style =
      settings.Take("path-style", settings.Has("endpoint") || NeedsPathStyle(url.host) ? "true" : "false");
  MAINSTAY_ASSIGN_OR_RETURN(Place place, BucketPlace(url, AwsEndpoint("s3", s3.region), &settings));
  if (path_style != "true" && path_style != "false")
    return absl::InvalidArgumentError("path-style of the storage's URL must be true or false");
  s3.path_style = path_style == "true";
  MAINSTAY_RETURN_IF_ERROR(TakeEncryption(&settings, &s3));
  MAINSTAY_ASSIGN_OR_RETURN(const Routes routes, Routes::Open(options.ca_file, &settings));
  MAINSTAY_ASSIGN_OR_RETURN(place.route, routes.ToStorage(place.server));
  MAINSTAY_ASSIGN_OR_RETURN(s3.login, OpenS3Login({options.credentials_dir, routes}, s3.region, &settings));
  MAINSTAY_RETURN_IF_ERROR(settings.CheckNoUnknownSettings());
  return std::make_unique<RemoteStore>(MakeS3Api(std::move(place), std::move(s3)));
}

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenAzure(const net::Url& url, const StoreOptions& options) {
  UrlSettings settings(url.query);
  Place place;
  AzureOptions azure;
  const std::string path = Trimmed(url.path);
  const size_t slash = path.find('/');
  azure.account = url.host;
  place.bucket = path.substr(0, slash);
  if (azure.account.empty() || url.port != 0 || !IsWord(place.bucket))
    return absl::InvalidArgumentError("an Azure storage is written azure://ACCOUNT/CONTAINER/PREFIX");
  if (slash != std::string::npos) place.prefix = path.substr(slash + 1);
  MAINSTAY_RETURN_IF_ERROR(CheckPrefix(place.prefix));
  const std::string usual = absl::StrCat("https://", azure.account, ".blob.core.windows.net");
  MAINSTAY_ASSIGN_OR_RETURN(place.server, settings.TakeEndpoint("endpoint", usual));
  place.url = absl::StrCat("azure://", azure.account, "/", path);
  MAINSTAY_ASSIGN_OR_RETURN(const Routes routes, Routes::Open(options.ca_file, &settings));
  MAINSTAY_ASSIGN_OR_RETURN(place.route, routes.ToStorage(place.server));
  azure.credentials_dir = options.credentials_dir;
  MAINSTAY_ASSIGN_OR_RETURN(azure.login, OpenAzureLogin({options.credentials_dir, routes}, &settings));
  MAINSTAY_RETURN_IF_ERROR(settings.CheckNoUnknownSettings());
  return MakeAzureStore(std::move(place), std::move(azure));
}

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenGcs(const net::Url& url, const StoreOptions& options) {
  UrlSettings settings(url.query);
  MAINSTAY_ASSIGN_OR_RETURN(Place place, BucketPlace(url, "https://storage.googleapis.com", &settings));
  MAINSTAY_ASSIGN_OR_RETURN(const Routes routes, Routes::Open(options.ca_file, &settings));
  MAINSTAY_ASSIGN_OR_RETURN(place.route, routes.ToStorage(place.server));
  MAINSTAY_ASSIGN_OR_RETURN(std::unique_ptr<TokenLogin> login,
                            OpenGoogleLogin({options.credentials_dir, routes}, &settings));
  MAINSTAY_RETURN_IF_ERROR(settings.CheckNoUnknownSettings());
  return std::make_unique<RemoteStore>(MakeGcsApi(std::move(place), std::move(login)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const StoreOptions& options) {
  MAINSTAY_ASSIGN_OR_RETURN(const net::Url url, net::ParseUrl(options.url));
  if (url.scheme == "s3") return OpenS3(url, options);
  if (url.scheme == "azure") return OpenAzure(url, options);
  if (url.scheme == "gs") return OpenGcs(url, options);
  if (url.scheme == "file") {
    if (!url.host.empty() || url.path.size() < 2)
      return absl::InvalidArgumentError("a directory is written with three slashes: file:///backups");
    MAINSTAY_RETURN_IF_ERROR(UrlSettings(url.query).CheckNoUnknownSettings());
    return MakeDirectoryStore(url.path);
  }
  return absl::InvalidArgumentError(absl::StrCat("there is no storage of the kind ", url.scheme,
                                                 "://; there are file://, s3://, azure:// and gs://"));
}

}  // namespace mainstay::store
