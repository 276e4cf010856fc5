// Listing and deletion on Azure Blob Storage. Azure cannot start a listing after a name, so this walks folder
// by folder, skipping whole folders, and pages with Azure's markers. The rest is in remote_store.h. Only for
// azure_api.cc.
#ifndef MAINSTAY_LIB_STORE_AZURE_STORE_H_
#define MAINSTAY_LIB_STORE_AZURE_STORE_H_

#include <map>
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

 protected:
  virtual absl::StatusOr<FolderListing> ReadPage(const PageQuery& query,
                                                 MonoTime deadline);  // tests count these

 private:
  // Where the next page of a listing begins: the next call often asks for just that.
  struct Bookmark {
    std::string prefix, last, marker;
    MonoTime until;
  };
  struct Walk {
    std::string after;
    size_t limit;
    MonoTime deadline;  // moves on with each page that gives names
    Duration timeout;
    std::vector<ObjectInfo> out;
    const ListQuery& query;
  };
  absl::Status WalkFolder(const std::string& prefix, Walk* walk);
  bool Enters(const std::string& folder, const Walk& walk) const;
  const Bookmark* FindBookmark(const std::string& prefix, const std::string& after) const;

  // The marker of the last landmark between the two names; "": there is none.
  std::string FindLandmark(const std::string& prefix, const std::string& from,
                           const std::string& after) const;

  std::vector<Bookmark> bookmarks_;
  // By prefix and the first name of a page: its marker. A listing after that name misses nothing from there, so
  // these do not expire, and a large folder is paged through only once.
  std::map<std::pair<std::string, std::string>, std::string> landmarks_;
  bool hierarchical_ = false;  // a listing has shown it
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AZURE_STORE_H_
