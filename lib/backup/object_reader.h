// Reads a row of compressed objects, such as the parts of a stream or segments of WAL: downloads them ahead
// (read_ahead.h), decompresses them on several cores (parallel_zstd.h), and hands them over in order.
//
// Memory: 35 MiB at most. Errors: those of the storage and the sink, and DataLoss; each names the object.
// Thread rules: one thread, which also calls the sink. The store's Interrupt ends it.
#ifndef MAINSTAY_LIB_BACKUP_OBJECT_READER_H_
#define MAINSTAY_LIB_BACKUP_OBJECT_READER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "lib/backup/parallel_zstd.h"
#include "lib/backup/read_ahead.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

class ObjectReader {
 public:
  struct Options {
    bool checksum = true;  // see store::Range
    // With the bytes downloaded since the last call: after each object, and each second during a slow one.
    std::function<void(uint64_t)> on_read;
  };
  ObjectReader(store::ObjectStore* store, size_t count, const ReadAhead::Names& name_of, Options options);

  // Gives the sink the content of the next object. `last`: its zstd stream must end with it. After that, and
  // after an error, the next object begins a new stream.
  absl::Status Next(const Sink& sink, bool last);

 private:
  absl::Status Read(bool last);
  void Report();

  const ReadAhead::Names name_of_;
  const Options options_;
  size_t next_ = 0;
  const Sink* sink_ = nullptr;  // during Next
  uint64_t unreported_ = 0;
  MonoTime reported_at_ = BootClock().Now();
  ReadAhead objects_;
  ParallelDecompressor plain_;
};

struct PartRange {
  uint32_t skip = 0;                 // so many parts at the start are left out
  std::function<void()> after_part;  // called when the sink has all of a part, and it was intact
};
// Reads the parts of `stream`, which lie in `folder`. The caller compares the length.
absl::Status ReadParts(store::ObjectStore* store, const std::string& folder, PartNamer name_of,
                       const BackupStream& stream, ObjectReader::Options options, const Sink& sink,
                       const PartRange& range = {});

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_OBJECT_READER_H_
