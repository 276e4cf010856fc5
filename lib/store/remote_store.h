// Objects in a storage that is reached by HTTP: Amazon S3 and others with its API, Azure Blob Storage, Google
// Cloud Storage.
//
// - Signed just before sending, with the time of the storage when its clock and ours differ. Keys are read from
//   their files for each request, so a rotation needs no restart.
// - Every PUT has an MD5, which the storage checks, and a condition, so that it creates and never overwrites. A
//   storage that overwrites all the same is recognised; then we look before we write.
// - What a GET brings is compared with the MD5 that the object was written with. One that breaks off goes on
//   where it stopped.
// - 429, 5xx and lost connections are tried again with longer and longer pauses, until the deadline.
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
  // The whole name of an object.
  std::string Key(const std::string& name) const;
  // Takes an object of a listing into `out` when it is one of ours, by our name.
  void Take(ObjectInfo object, std::vector<ObjectInfo>* out) const;
  // The text of one page, which may have fewer entries than were asked for.
  absl::StatusOr<std::string> FetchPage(PageQuery page, MonoTime deadline);
  // For a storage that has more entries, but no way to them.
  absl::Status IncompleteListing() const;
  // NotFound where the storage says that nothing was there.
  absl::Status DeleteExisting(const std::string& name, MonoTime deadline);
  ApiRequest ForObject(const char* method, const std::string& name) const;
  ApiClient& client() { return client_; }

 private:
  // With the condition, or without.
  absl::StatusOr<net::HttpAnswer> PutProbe(bool only_new, MonoTime deadline);
  absl::StatusOr<ApiRequest> MakePut(const std::string& name, const Content& content, std::string* md5) const;
  // Ok: the same content is there. NotFound: nothing is.
  absl::Status SameThere(const std::string& name, const Content& content, const std::string& md5,
                         MonoTime deadline);

  ApiClient client_;
  std::optional<bool> refuses_;
  size_t max_page_ = SIZE_MAX;  // entries; lowered when a page is longer than an answer may be
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_REMOTE_STORE_H_
