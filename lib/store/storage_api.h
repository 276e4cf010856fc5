// The HTTP API of one kind of storage: how its requests, answers and credentials look. What all of them have
// in common is elsewhere: tries, pauses and clocks in api_client.h, what an object is in remote_store.h.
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
  std::string url;     // "s3://bucket/a/b", for people
};

// One page of a listing, by whole names.
struct PageQuery {
  std::string prefix;
  std::string after;  // names greater than this one; Azure has no such thing
  std::string token;  // of the page before; it counts instead of `after`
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

  // Of an object, by its whole name.
  virtual std::string Target(const std::string& key) const = 0;
  // Headers of a PUT: the body's MD5 (16 bytes), which the storage compares and keeps.
  virtual net::Headers PutHeaders(const std::string& md5) const = 0;
  // The header by which a PUT fails where the name is taken, and whether an answer says that it did.
  virtual std::pair<std::string, std::string> OnlyNew() const = 0;
  virtual bool IsTaken(const net::HttpAnswer& answer) const { return answer.code == 412; }
  // The MD5 that an object was written with, in hexadecimal; "": the answer does not tell.
  virtual std::string WrittenMd5(const net::HttpAnswer& answer) const = 0;
  // ParseListing reads the answer; with Azure, ParseFolderListing.
  virtual std::string ListTarget(const PageQuery& page) const = 0;

  // Adds the credentials, and returns what tells them from others, never to be shown.
  virtual absl::StatusOr<std::string> Sign(ApiRequest* request, int64_t unix_ms, MonoTime deadline) = 0;
  // The storage refused the last ones: those that are kept in memory are fetched again.
  virtual void Refused() {}
  virtual void Interrupt() {}
  // What to do about a refusal; "": nothing is known about it.
  virtual std::string Advice(const net::HttpAnswer& /*answer*/, const StorageError& /*error*/) const {
    return "";
  }
  // Where the credentials come from, for people.
  virtual std::string Credentials() const = 0;

 private:
  const Place place_;
};

// A credential from a file: one line without blanks. FailedPrecondition, with the file's name, when it is not
// there or is none.
absl::StatusOr<std::string> ReadCredential(const std::string& dir, const char* name);
// The same; "" when there is no such file.
absl::StatusOr<std::string> ReadOptionalCredential(const std::string& dir, const char* name);

// Printable, without blanks, and not empty: good in a header.
bool IsCredential(absl::string_view text);
// The token that Kubernetes puts into a pod for somebody else to trust; read for each login, since it ends soon.
absl::StatusOr<std::string> ReadIdentityToken(const std::string& path);

// https://HOST[:PORT][/PATH], or http://. InvalidArgument names the `setting` that it is of.
absl::StatusOr<net::Url> ParseEndpoint(absl::string_view text, absl::string_view setting);

// "Thu, 24 Dec 2026 00:15:00 GMT", as in the Date header. Nothing when it is none.
std::string FormatHttpDate(int64_t unix_ms);
std::optional<int64_t> ParseHttpDate(const std::string& text);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_STORAGE_API_H_
