// Downloads a row of objects, several at a time, and hands them over in order.
//
//   ReadAhead objects(store, count, [&](size_t i) { return names[i]; }, {});
//   for (size_t i = 0; i < count; ++i) MAINSTAY_RETURN_IF_ERROR(objects.Next(sink));
//
// Each download has its own connection and thread, which also decrypts and checks the storage's checksum. An
// object's error is returned only when its turn comes, so objects that nobody asks for may be damaged. A store
// without further connections is read on the caller's thread.
//
// Memory: kDownloads times kDownloadBuffer, however large the objects are: a download waits when its buffer is
// full. Errors: those of the storage and of the sink; the next object can still be read.
// Thread rules: one thread, which also calls the sink. The store's Interrupt ends all downloads.
#ifndef MAINSTAY_LIB_BACKUP_READ_AHEAD_H_
#define MAINSTAY_LIB_BACKUP_READ_AHEAD_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/backup/objects.h"
#include "lib/backup/pipeline.h"
#include "lib/base/time.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr size_t kDownloads = 6;
inline constexpr size_t kDownloadBuffer = 4 << 20;
inline constexpr Duration kProgressInterval = std::chrono::seconds(1);

class ReadAhead {
 public:
  using Names = std::function<std::string(size_t)>;
  struct Options {
    bool checksum = true;              // see store::Range
    Duration timeout = kPartPatience;  // for each object
    std::function<void()> on_wait{};   // after each kProgressInterval in which a download has brought nothing
  };
  ReadAhead(store::ObjectStore* store, size_t count, Names name_of, Options options);
  ~ReadAhead();

  absl::Status Next(const store::Sink& sink);

 private:
  class Download;
  absl::Status StartMore();

  store::ObjectStore* const store_;
  const size_t count_;
  const Names name_of_;
  const Options options_;
  size_t started_ = 0;
  std::vector<Download> lanes_;
  Pipeline pipeline_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_READ_AHEAD_H_
