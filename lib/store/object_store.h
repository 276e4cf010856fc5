// The interface to backup storage (S3, Azure, Google Cloud Storage, a directory): named objects, each written
// once and never changed. One conformance suite (test/store) runs on every implementation.
//
//   MAINSTAY_ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> store,
//                             OpenObjectStore({.url = "s3://backups/db"}));
//   MAINSTAY_RETURN_IF_ERROR(store->PutNew("pg/wal/000000010000000000000001.zst", content, now + 60s));
//
// Names: parts of letters, digits and ._- joined by "/", no part begins with a dot; at most 512 bytes.
// A store retries transient failures (no connection, 429, 5xx) with backoff until the deadline.
//
// Errors: AlreadyExists (PutNew: the object has other content), NotFound (Get), DataLoss (checksum mismatch),
// Unavailable and DeadlineExceeded (transient), PermissionDenied (credentials, permissions),
// FailedPrecondition (an operator must act: no such bucket, wrong certificate), Cancelled (Interrupt).
// Thread rules: one thread at a time; Interrupt from any.
#ifndef MAINSTAY_LIB_STORE_OBJECT_STORE_H_
#define MAINSTAY_LIB_STORE_OBJECT_STORE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/net/http_client.h"

namespace mainstay::store {

using net::Content;
using net::Sink;

inline constexpr size_t kCopyStep = 64 * 1024;  // chunk size for copying

struct ObjectInfo {
  std::string name;
  uint64_t size = 0;
  int64_t written_ms = 0;  // Unix; of a copy: when it was copied; 0: the storage does not say
};

struct Range {
  uint64_t offset = 0;
  uint64_t length = UINT64_MAX;  // as much as there is
  bool checksum = true;  // false: the caller verifies the content, so the storage's checksum is not computed
};

struct ListQuery {
  std::string prefix;   // of the names, not only whole parts
  std::string after;    // names greater than this one, byte by byte
  size_t limit = 1000;  // at most so many come
  // A storage that takes a request for each folder below `prefix` leaves out those for which this returns false.
  // The others do not ask. The name ends with "/".
  std::function<bool(absl::string_view folder)> enter = nullptr;
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Ok: the object is there, whole and durable, with this content; also when it had been there before.
  // Never changes an object that is there.
  virtual absl::Status PutNew(const std::string& name, const Content& content, MonoTime deadline) = 0;
  // Streams the object into `sink`. A whole object is verified against its stored checksum, so DataLoss comes
  // only after the sink has received everything.
  virtual absl::Status Get(const std::string& name, const Range& range, const Sink& sink,
                           MonoTime deadline) = 0;
  // Lists objects in name order, omitting names that Mainstay would not write.
  virtual absl::StatusOr<std::vector<ObjectInfo>> List(const ListQuery& query, MonoTime deadline) = 0;
  // Like List, but without a limit: calls `each` per object, so a million objects need little memory.
  using Each = std::function<void(const ObjectInfo&)>;
  virtual absl::Status ListEach(ListQuery query, const Each& each, MonoTime deadline);
  absl::Status ListAll(const std::string& prefix, const std::string& after, const Each& each,
                       MonoTime deadline) {
    return ListEach({prefix, after}, each, deadline);
  }
  // Ok also when nothing is there.
  virtual absl::Status Delete(const std::string& name, MonoTime deadline) = 0;

  // Whether the storage guarantees that only one of two concurrent writers of a name succeeds. Probed once.
  virtual absl::StatusOr<bool> RefusesOverwrites(MonoTime deadline) = 0;

  // Whether all objects may be away for a while and come back, as with a volume that is not mounted.
  virtual bool MayBeUnmounted() const { return false; }

  // Another connection to the same storage, for another thread; null: this store has none to give. Sends nothing.
  virtual absl::StatusOr<std::shared_ptr<ObjectStore>> Connect() { return std::shared_ptr<ObjectStore>(); }

  // Makes the running call and all later calls return Cancelled, also those of the connections that it gave.
  virtual void Interrupt() = 0;
  // Whether Interrupt was called. Only a store that gives connections has to know.
  virtual bool interrupted() const { return false; }
  virtual std::string Describe() const = 0;  // "s3://backups/db" for log and status; no credentials
};

bool IsObjectName(absl::string_view name);

// All of a small object. ResourceExhausted when it is longer than `max_bytes`.
absl::StatusOr<std::string> GetText(ObjectStore* store, const std::string& name, size_t max_bytes,
                                    MonoTime deadline);

struct StoreOptions {
  // file:///backups
  // s3://bucket/prefix?region=eu-central-1&endpoint=https://minio.storage:9000&path-style=false
  //   region      default us-east-1
  //   endpoint    default https://s3.REGION.amazonaws.com
  //   path-style  whether the bucket stands in the path, not in the host; default: true with an endpoint,
  //               or with dots in the bucket's name
  //   sse         AES256 or aws:kms, the latter perhaps with sse-kms-key; default: the bucket's own
  // azure://account/container/prefix
  //   endpoint    default https://ACCOUNT.blob.core.windows.net; with a path, as connection strings have it
  // gs://bucket/prefix
  //   endpoint        default https://storage.googleapis.com
  //   token-endpoint  default: what the service account's key says
  // All but file:// take proxy=http://HOST:PORT.
  std::string url;
  // A directory with the credentials' files, such as a mounted Secret. They are read whenever they are
  // needed, so they may be rotated.
  //   s3     AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, where needed, AWS_SESSION_TOKEN
  //   azure  AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN
  //   gs     GOOGLE_APPLICATION_CREDENTIALS, a service account's key in JSON
  std::string credentials_dir;
  std::string ca_file;  // authorities of the endpoint in PEM; "": the system's
};
// Sends nothing. InvalidArgument: says what is wrong with the options.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const StoreOptions& options);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_OBJECT_STORE_H_
