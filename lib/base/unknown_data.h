// Finds another server's data near an empty data directory. A member must not bootstrap there: its clients would
// get an empty database, and all would look well.
//
// Two places are searched, three levels deep: the data directory itself, and the volume if the data directory lies
// directly in its root (a mount point other than /), as with the charts. Other neighbours are not the member's
// business: machines keep unrelated clusters side by side. These do not count:
//
//   <data>.*               set aside by Mainstay or a person
//   X beside X.mainstay*   another member's
//   .*, lost+found         the file system's
//
// The file <data>.mainstay.shared-volume turns the search of the volume off. Links and mounts are not followed.
#ifndef MAINSTAY_LIB_BASE_UNKNOWN_DATA_H_
#define MAINSTAY_LIB_BASE_UNKNOWN_DATA_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay {

// How an engine recognizes its kind of data.
struct DataLayout {
  const char* setting;  // that names the data directory
  // `names`: the entries of `dir` that count.
  bool (*holds_data)(const std::string& dir, const std::vector<std::string>& names);
  // Whether Mainstay or the server keeps an entry of this name in the data directory; null: none.
  bool (*is_own)(absl::string_view name) = nullptr;
};

// For a data directory without data. FailedPrecondition names the folder that has some, and the ways on.
absl::Status CheckNoUnknownData(const std::string& data_dir, const DataLayout& layout);
// The same, but searches only the data directory itself.
absl::Status CheckNoDataBelow(const std::string& data_dir, const DataLayout& layout);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_UNKNOWN_DATA_H_
