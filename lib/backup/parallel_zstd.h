// zstd on several cores, a frame for each. The streams are those of zstd.h, and so are the errors.
//
// Memory: two frames for each lane; a ParallelDecompressor has one more.
// Thread rules: one thread, which also calls the sinks. After an error only the destructor, or Reset.
#ifndef MAINSTAY_LIB_BACKUP_PARALLEL_ZSTD_H_
#define MAINSTAY_LIB_BACKUP_PARALLEL_ZSTD_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/backup/pipeline.h"
#include "lib/backup/zstd.h"

namespace mainstay::backup {

// So many cores keep up with the one thread that reads or writes the files.
inline constexpr size_t kZstdLanes = 4;

class ParallelCompressor {
 public:
  // `frame`: input bytes per frame. The sink gets one whole frame at a time.
  ParallelCompressor(Sink sink, size_t frame, size_t lanes);
  ~ParallelCompressor();
  absl::Status Write(absl::string_view piece);
  absl::Status Finish();

 private:
  struct Lane;
  absl::Status StartFrame();
  absl::Status Deliver();

  const Sink sink_;
  const size_t frame_;
  bool any_ = false;
  std::vector<Lane> lanes_;
  Pipeline pipeline_;
};

// Frames that are longer than kLongFrame, do not say their length, or go on after a Flush are decompressed on
// the caller's thread, and so is the rest of their stream.
class ParallelDecompressor {
 public:
  explicit ParallelDecompressor(Sink sink);
  ~ParallelDecompressor();
  absl::Status Write(absl::string_view piece);
  // Gives the sink all that was written.
  absl::Status Flush();
  // After Flush. DataLoss when a frame has not ended.
  absl::Status Finish() const;
  // Forgets the stream, so that another can begin.
  void Reset();

 private:
  struct Lane;
  absl::Status StartFrames();
  absl::Status Deliver();
  absl::Status Drain();
  absl::Status ContinueSerially();

  const Sink sink_;
  std::string pending_;  // begins with a frame
  bool any_ = false;
  std::optional<Decompressor> serial_;
  std::vector<Lane> lanes_;
  Pipeline pipeline_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PARALLEL_ZSTD_H_
