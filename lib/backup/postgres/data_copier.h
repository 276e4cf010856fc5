// Copies the data directory of a running server into a tar and its manifest, and verifies the pages'
// checksums.
//
//   ... pg_backup_start()
//   DataCopier copier(options, &manifest, tar);
//   MAINSTAY_RETURN_IF_ERROR(copier.Copy());
//   ... pg_backup_stop()
//   MAINSTAY_RETURN_IF_ERROR(copier.Finish(label));
//
// Files may change, grow, shrink and vanish meanwhile. Tablespaces are not copied. Memory does not depend on
// the size or number of files. Errors: those of files and sinks; DataLoss names a damaged page.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_DATA_COPIER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_DATA_COPIER_H_

#include <sys/stat.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "lib/backup/postgres/manifest_writer.h"
#include "lib/base/time.h"

namespace mainstay::backup {

class DataCopier {
 public:
  struct Options {
    std::string dir;
    int major = 0;
    bool checksums = false;                       // data_checksums
    uint64_t segment_pages = 0;                   // pages in a full relation file
    uint64_t start = 0;                           // the backup's start LSN
    std::function<absl::Status(Duration)> sleep;  // before a page is read again
  };
  DataCopier(Options options, ManifestWriter* manifest, Sink tar)
      : options_(std::move(options)), manifest_(manifest), tar_(std::move(tar)) {}

  absl::Status Copy();
  absl::Status Finish(absl::string_view label);

 private:
  std::string PathOf(const std::string& name) const;
  // `directories` collects the subdirectories that remain to be copied.
  absl::Status CopyDirectory(const std::string& name, std::vector<std::string>* directories);
  absl::Status CopyEntry(const std::string& name, std::vector<std::string>* directories);
  absl::Status CopyFile(const std::string& name);
  absl::Status CheckPage(int fd, const std::string& path, uint32_t segment, uint64_t at, char* page);
  absl::Status ReadControlFile();
  absl::Status AddText(const std::string& name, absl::string_view text);
  absl::Status BeginEntry(const std::string& name, const struct stat& file);
  absl::Status EndFile(const std::string& name, const struct stat& file, uint32_t crc32c);

  const Options options_;
  ManifestWriter* const manifest_;
  const Sink tar_;
  struct stat top_ {};  // of the data directory
  std::string buffer_;
  std::string control_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_DATA_COPIER_H_
