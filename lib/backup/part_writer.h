// Uploads the streams of a base backup or dump, whose length is not known in advance: compressed, in parts of
// bounded size, each encrypted separately.
//
//   PartWriter writer(store, folder, PartName, {.recipients = ...}, tell);
//   writer.Begin({"base", location}); writer.Data(piece); ... writer.End();
//   ... MAINSTAY_RETURN_IF_ERROR(CheckParts(store, folder, PartName, writer.streams()));
//
// Memory: two parts. Errors: those of the storage; OutOfRange: too many parts.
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
#include "lib/backup/zstd.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

struct BackupProgress {
  std::string doing;  // "copying", "waiting for the WAL up to 0/5000100"
  uint64_t bytes = 0, stored_bytes = 0;
  uint64_t of = 0;  // about how many bytes there will be; 0: unknown
};
using ProgressCallback = std::function<void(const BackupProgress&)>;

inline constexpr Duration kPartPatience = std::chrono::minutes(10);  // timeout per part

class PartWriter {
 public:
  using Namer = std::string (*)(const BackupStream& stream, uint32_t part);
  struct Options {
    // The size after compression. A part is sent in one burst, which delays commits that share its link or
    // disk.
    size_t part_bytes = 4 << 20;
    std::vector<AgeRecipient> recipients;  // none: not encrypted
    uint32_t max_parts = kMaxParts;        // per stream; parts grow after a tenth of them
  };
  PartWriter(store::ObjectStore* store, std::string folder, Namer name_of, Options options,
             ProgressCallback tell)
      : store_(store),
        folder_(std::move(folder)),
        name_of_(name_of),
        options_(std::move(options)),
        tell_(std::move(tell)) {}

  void Begin(BackupStream stream, std::string doing = "copying");
  absl::Status Data(absl::string_view piece);
  absl::Status End();
  const std::vector<BackupStream>& streams() const { return streams_; }

 private:
  size_t PartBytes() const;
  absl::Status Append(absl::string_view piece);
  absl::Status Add(absl::string_view piece);
  absl::Status Store();

  store::ObjectStore* const store_;
  const std::string folder_;
  const Namer name_of_;
  const Options options_;
  const ProgressCallback tell_;
  std::vector<BackupStream> streams_;
  std::unique_ptr<Compressor> compressor_;
  std::optional<Encryptor> sealed_;  // of the part that is being filled
  std::string part_;
  BackupProgress progress_;
};

// Checks that all parts still exist. A lifecycle rule may have deleted one, or retention may have taken the
// backup for abandoned.
absl::Status CheckParts(store::ObjectStore* store, const std::string& folder, PartWriter::Namer name_of,
                        const std::vector<BackupStream>& streams);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PART_WRITER_H_
