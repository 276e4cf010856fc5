// Parses the XML listings and errors of S3, Google and Azure, which look alike. Memory is bounded by the
// input; unknown elements are ignored.
#ifndef MAINSTAY_LIB_STORE_STORAGE_XML_H_
#define MAINSTAY_LIB_STORE_STORAGE_XML_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/store/object_store.h"

namespace mainstay::store {

struct Listing {
  std::vector<ObjectInfo> objects;  // whole keys, as the storage has them
  bool truncated = false;           // more follow
  std::string next;                 // the token for the next page; "": there is none
};
// A ListBucketResult. InvalidArgument when it is none.
absl::StatusOr<Listing> ParseListing(absl::string_view xml);

// Azure's, of one folder.
struct FolderListing {
  std::vector<ObjectInfo> entries;  // by name; one that ends with "/" is a folder
  std::string next;                 // where the next page begins; "": this is the last
  bool hierarchical = false;        // an entry shows that the account has real folders
};
absl::StatusOr<FolderListing> ParseFolderListing(absl::string_view xml);

// What is in the first element of that name; "" when there is none.
std::string XmlText(absl::string_view xml, absl::string_view name);

struct StorageError {
  std::string code;     // "NoSuchKey"; "" when the text is no error of a storage
  std::string message;  // human-readable, at most 200 bytes
};
StorageError ParseError(absl::string_view xml);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_STORAGE_XML_H_
