// Uploads the streams of a base backup or dump, whose length is not known in advance: compressed, in parts of
// bounded size, each encrypted separately.
//
//   PartWriter writer(store, folder, PartName, {.recipients = ...}, tell);
//   writer.Begin({"base", location}); writer.Data(piece); ... writer.End();
//   ... MAINSTAY_RETURN_IF_ERROR(CheckParts(store, folder, PartName, writer.streams()));
//
// Memory: a part and two frames; with `parallel` four times that, 30 MiB at most.
// Errors: those of the storage; OutOfRange: too many parts. After one, only streams() may be called.
#ifndef MAINSTAY_LIB_BACKUP_PART_WRITER_H_
#define MAINSTAY_LIB_BACKUP_PART_WRITER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/age/age.h"
#include "lib/backup/objects.h"
#include "lib/backup/parallel_zstd.h"
#include "lib/backup/part_uploads.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

struct BackupProgress {
  std::string doing;  // "copying", "waiting for the WAL up to 0/5000100"
  uint64_t bytes = 0, stored_bytes = 0;
  uint64_t of = 0;  // about how many bytes there will be; 0: unknown
};
using ProgressCallback = std::function<void(const BackupProgress&)>;

class PartWriter {
 public:
  struct Options {
    // The size after compression. A part is sent in one burst, which delays commits that share its link or
    // disk.
    size_t part_bytes = 4 << 20;
    std::vector<AgeRecipient> recipients;  // none: not encrypted
    uint32_t max_parts = kMaxParts;        // per stream; parts grow after a tenth of them
    bool parallel = false;                 // compresses on several cores, and uploads several parts at a time
  };
  PartWriter(store::ObjectStore* store, std::string folder, PartNamer name_of, Options options,
             ProgressCallback tell)
      : store_(store),
        folder_(std::move(folder)),
        name_of_(name_of),
        options_(std::move(options)),
        tell_(std::move(tell)) {}

  void Begin(BackupStream stream, std::string doing = "copying");
  absl::Status Data(absl::string_view piece);
  // Ok: all parts of the stream are stored.
  absl::Status End();
  const std::vector<BackupStream>& streams() const { return streams_; }

 private:
  size_t PartBytes() const;
  absl::Status Append(absl::string_view piece);
  absl::Status Add(absl::string_view piece);
  absl::Status Store();

  store::ObjectStore* const store_;
  const std::string folder_;
  const PartNamer name_of_;
  const Options options_;
  const ProgressCallback tell_;
  std::vector<BackupStream> streams_;
  std::unique_ptr<ParallelCompressor> compressor_;
  std::unique_ptr<PartUploads> uploads_;
  std::optional<Encryptor> sealed_;  // of the part that is being filled
  uint64_t bytes_ = 0;               // of all streams
  BackupProgress progress_;          // of what is stored
};

// Checks that all parts still exist. A lifecycle rule may have deleted one, or retention may have taken the
// backup for abandoned.
absl::Status CheckParts(store::ObjectStore* store, const std::string& folder, PartNamer name_of,
                        const std::vector<BackupStream>& streams);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PART_WRITER_H_
