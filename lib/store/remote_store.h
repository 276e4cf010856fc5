// Backup storage over HTTP: uploads, downloads, listings and deletions on Amazon S3 and compatible services,
// Azure Blob Storage and Google Cloud Storage.
//
// - Requests are signed just before sending, with the storage's time if the clocks differ. Keys are read from
//   their files for each request, so a rotation needs no restart.
// - Every PUT has an MD5, which the storage checks, and a condition that prevents overwriting. If the storage
//   turns out to ignore the condition, a HEAD request precedes each PUT.
// - A download is verified against the MD5 stored at upload. An interrupted one resumes where it stopped.
// - 429, 5xx and lost connections are retried with exponential backoff until the deadline.
#ifndef MAINSTAY_LIB_STORE_REMOTE_STORE_H_
#define MAINSTAY_LIB_STORE_REMOTE_STORE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/store/api_client.h"
#include "lib/store/object_store.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {

class RemoteStore : public ObjectStore {
 public:
  explicit RemoteStore(std::unique_ptr<StorageApi> api) : client_(std::move(api)) {}

  absl::Status PutNew(const std::string& name, const Content& content, MonoTime deadline) override;
  absl::Status Get(const std::string& name, const Range& range, const Sink& sink, MonoTime deadline) override;
  absl::StatusOr<std::vector<ObjectInfo>> List(const ListQuery& query, MonoTime deadline) override;
  absl::Status Delete(const std::string& name, MonoTime deadline) override;
  absl::StatusOr<bool> RefusesOverwrites(MonoTime deadline) override;
  void Interrupt() override { client_.Interrupt(); }
  std::string Describe() const override { return client_.api().place().url; }

 protected:
  // The object's full key, including the prefix.
  std::string Key(const std::string& name) const;
  // Appends a listed object to `out`, without the prefix, if its name is one that Mainstay writes.
  void Take(ObjectInfo object, std::vector<ObjectInfo>* out) const;
  // The text of one page, which may have fewer entries than were asked for.
  absl::StatusOr<std::string> FetchPage(PageQuery page, MonoTime deadline);
  // The error for a truncated listing without a usable continuation token.
  absl::Status IncompleteListing() const;
  // NotFound where the storage says that nothing was there.
  absl::Status DeleteExisting(const std::string& name, MonoTime deadline);
  ApiRequest ForObject(const char* method, const std::string& name) const;
  ApiClient& client() { return client_; }

 private:
  // Writes the probe object; `only_new` makes the PUT conditional.
  absl::StatusOr<net::HttpAnswer> PutProbe(bool only_new, MonoTime deadline);
  absl::StatusOr<ApiRequest> MakePut(const std::string& name, const Content& content, std::string* md5) const;
  // Ok: the same content is there. NotFound: nothing is.
  absl::Status CompareWithStored(const std::string& name, const Content& content, const std::string& md5,
                                 MonoTime deadline);

  ApiClient client_;
  std::optional<bool> refuses_;
  size_t max_page_ = SIZE_MAX;  // entries; lowered when a page is longer than an answer may be
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_REMOTE_STORE_H_
