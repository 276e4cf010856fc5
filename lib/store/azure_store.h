// Listing and deletion on Azure Blob Storage. Azure cannot start a listing after a name, so this walks folder
// by folder, skipping whole folders, and pages with Azure's markers. The rest is in remote_store.h. Only for
// azure_api.cc.
#ifndef MAINSTAY_LIB_STORE_AZURE_STORE_H_
#define MAINSTAY_LIB_STORE_AZURE_STORE_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/store/remote_store.h"

namespace mainstay::store {

class AzureStore : public RemoteStore {
 public:
  explicit AzureStore(std::unique_ptr<StorageApi> api) : RemoteStore(std::move(api)) {}
  absl::StatusOr<std::vector<ObjectInfo>> List(const ListQuery& query, MonoTime deadline) override;
  // With a hierarchical namespace, also deletes folders that become empty: each would cost every listing a
  // request.
  absl::Status Delete(const std::string& name, MonoTime deadline) override;

 private:
  // Where the next page of a listing begins: the next call often asks for just that.
  struct Bookmark {
    std::string prefix, last, marker;
    MonoTime until;
  };
  struct Walk {
    std::string after;
    size_t limit;
    MonoTime deadline;
    std::vector<ObjectInfo> out;
  };
  absl::StatusOr<FolderListing> ReadPage(const PageQuery& query, MonoTime deadline);
  absl::Status WalkFolder(const std::string& prefix, Walk* walk);
  const Bookmark* FindBookmark(const std::string& prefix, const std::string& after) const;

  std::vector<Bookmark> bookmarks_;
  bool hierarchical_ = false;  // a listing has shown it
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AZURE_STORE_H_
