// The interface for what differs between S3, Azure and Google: requests, responses and credentials. Retries
// and clock skew are in api_client.h, object semantics in remote_store.h.
#ifndef MAINSTAY_LIB_STORE_STORAGE_API_H_
#define MAINSTAY_LIB_STORE_STORAGE_API_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/net/http_client.h"
#include "lib/net/url.h"
#include "lib/store/route.h"
#include "lib/store/storage_xml.h"

namespace mainstay::store {

// Where the objects are.
struct Place {
  net::Url server;  // https or http; its path comes before that of every request
  Route route;
  std::string bucket;  // a container, with Azure
  std::string prefix;  // of all names: "" or "a/b"
  std::string url;     // "s3://bucket/a/b", for messages
};

// One page of a listing, by whole names.
struct PageQuery {
  std::string prefix;
  std::string after;  // names greater than this one; Azure has no such thing
  std::string token;  // continuation token; overrides `after`
  size_t limit = 0;
};

// A request before it is signed.
struct ApiRequest {
  net::HttpRequest http;
  std::string payload;  // SHA-256 of the body in hexadecimal; "": it is not signed, TLS protects it
};

// Thread rules: one thread at a time; Interrupt from any.
class StorageApi {
 public:
  explicit StorageApi(Place place) : place_(std::move(place)) {}
  virtual ~StorageApi() = default;
  StorageApi(const StorageApi&) = delete;
  StorageApi& operator=(const StorageApi&) = delete;
  const Place& place() const { return place_; }

  // The request target for an object's full key.
  virtual std::string Target(const std::string& key) const = 0;
  // Headers of a PUT: the body's MD5 (16 bytes), which the storage compares and keeps.
  virtual net::Headers PutHeaders(const std::string& md5) const = 0;
  // The header that makes a PUT fail if the object exists, and whether a response reports that failure.
  virtual std::pair<std::string, std::string> CreateOnlyHeader() const = 0;
  virtual bool IsTaken(const net::HttpAnswer& answer) const { return answer.code == 412; }
  // The MD5 stored with the object, in hexadecimal; "" if the response has none.
  virtual std::string WrittenMd5(const net::HttpAnswer& answer) const = 0;
  // ParseListing reads the answer; with Azure, ParseFolderListing.
  virtual std::string ListTarget(const PageQuery& page) const = 0;

  // Signs the request. Returns a value that identifies the credentials used; it is secret, never log it.
  virtual absl::StatusOr<std::string> Sign(ApiRequest* request, int64_t unix_ms, MonoTime deadline) = 0;
  // Called after the storage refused the credentials: drops the cached ones.
  virtual void Refused() {}
  virtual void Interrupt() {}
  // What to do about a refusal; "": nothing is known about it.
  virtual std::string Advice(const net::HttpAnswer& /*answer*/, const StorageError& /*error*/) const {
    return "";
  }
  // Describes the source of the credentials, for error messages.
  virtual std::string Credentials() const = 0;

 private:
  const Place place_;
};

// Reads a credential file: one line without blanks. FailedPrecondition names a missing or malformed file.
absl::StatusOr<std::string> ReadCredential(const std::string& dir, const char* name);
// The same; "" when there is no such file.
absl::StatusOr<std::string> ReadOptionalCredential(const std::string& dir, const char* name);

// Printable, without blanks, and not empty: good in a header.
bool IsCredential(absl::string_view text);
// Reads the pod's projected service account token. Call it for each login, since the token is short-lived.
absl::StatusOr<std::string> ReadIdentityToken(const std::string& path);

// https://HOST[:PORT][/PATH], or http://. InvalidArgument names the `setting` that it is of.
absl::StatusOr<net::Url> ParseEndpoint(absl::string_view text, absl::string_view setting);

// "Thu, 24 Dec 2026 00:15:00 GMT", as in the Date header. Parsing returns nullopt for other text.
std::string FormatHttpDate(int64_t unix_ms);
std::optional<int64_t> ParseHttpDate(const std::string& text);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_STORAGE_API_H_
