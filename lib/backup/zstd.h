// Streaming zstd compression and decompression of backups and WAL, in constant memory.
//
//   Compressor out(sink);
//   MAINSTAY_RETURN_IF_ERROR(out.Write(piece));  // as often as needed
//   MAINSTAY_RETURN_IF_ERROR(out.Finish());
//
// Frames have a checksum. Several frames in a row are one stream, as for `zstd -d`.
// Errors: those of the sink; DataLoss (Decompressor: damaged, or it ends in the middle).
#ifndef MAINSTAY_LIB_BACKUP_ZSTD_H_
#define MAINSTAY_LIB_BACKUP_ZSTD_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace mainstay::backup {

using Sink = std::function<absl::Status(absl::string_view)>;

inline constexpr int kFastLevel = 1;  // 0.6 MB of memory, 300 MB/s and more
// For long streams: frames of this size take a tenth less time than one stream, and need two frames of
// memory.
inline constexpr size_t kLongFrame = 1 << 20;
// For the agent: needs no more memory than one stream. Up to 256 KiB, zstd would choose slower parameters.
inline constexpr size_t kShortFrame = 384 << 10;

class Compressor {
 public:
  // `frame`: input bytes per frame; 0: a single frame.
  explicit Compressor(Sink sink, int level = kFastLevel, size_t frame = 0);
  absl::Status Write(absl::string_view piece);
  absl::Status Finish();

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* context) const;
  };
  absl::Status Run(absl::string_view piece, bool end);
  absl::Status WriteFrame();

  const Sink sink_;
  const std::unique_ptr<ZSTD_CCtx_s, Free> context_;
  const size_t frame_;
  std::string in_;  // of the frame that is being filled
  bool any_ = false;
  std::string buffer_;
};

class Decompressor {
 public:
  explicit Decompressor(Sink sink);
  absl::Status Write(absl::string_view piece);
  // DataLoss when a frame has not ended.
  absl::Status Finish() const;

 private:
  struct Free {
    void operator()(ZSTD_DCtx_s* context) const;
  };
  const Sink sink_;
  const std::unique_ptr<ZSTD_DCtx_s, Free> context_;
  std::string buffer_;
  bool between_frames_ = true;
  bool any_ = false;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_ZSTD_H_
