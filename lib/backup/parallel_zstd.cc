#include "lib/backup/parallel_zstd.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::backup {

struct ParallelCompressor::Lane {
  absl::Status Run() {
    if (context == nullptr) {
      context.reset(ZSTD_createCCtx());
      ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kFastLevel);
      ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
    }
    out.resize(ZSTD_compressBound(in.size()));
    size = ZSTD_compress2(context.get(), out.data(), out.size(), in.data(), in.size());
    in.clear();
    if (ZSTD_isError(size) == 0) return absl::OkStatus();
    return absl::InternalError(absl::StrCat("compressing: ", ZSTD_getErrorName(size)));
  }

  std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context{nullptr, &ZSTD_freeCCtx};
  std::string in, out;
  size_t size = 0;  // of the frame in `out`
};

ParallelCompressor::ParallelCompressor(Sink sink, size_t frame, size_t lanes)
    : sink_(std::move(sink)), frame_(frame), lanes_(lanes), pipeline_("compress", lanes) {}

ParallelCompressor::~ParallelCompressor() = default;

absl::Status ParallelCompressor::Deliver() {
  const Lane& lane = lanes_[pipeline_.oldest()];
  MAINSTAY_RETURN_IF_ERROR(pipeline_.Await());
  return sink_(absl::string_view(lane.out.data(), lane.size));
}

// Leaves the next lane free, to be filled.
absl::Status ParallelCompressor::StartFrame() {
  any_ = true;
  pipeline_.Start([lane = &lanes_[pipeline_.next()]] { return lane->Run(); });
  return pipeline_.full() ? Deliver() : absl::OkStatus();
}

absl::Status ParallelCompressor::Write(absl::string_view piece) {
  while (!piece.empty()) {
    std::string& in = lanes_[pipeline_.next()].in;
    if (in.capacity() < frame_) in.reserve(frame_);
    const size_t fits = std::min(piece.size(), frame_ - in.size());
    in.append(piece.data(), fits);
    piece.remove_prefix(fits);
    if (in.size() == frame_) MAINSTAY_RETURN_IF_ERROR(StartFrame());
  }
  return absl::OkStatus();
}

absl::Status ParallelCompressor::Finish() {
  if (!any_ || !lanes_[pipeline_.next()].in.empty()) MAINSTAY_RETURN_IF_ERROR(StartFrame());
  while (!pipeline_.empty()) MAINSTAY_RETURN_IF_ERROR(Deliver());
  return absl::OkStatus();
}

struct ParallelDecompressor::Lane {
  absl::Status Run() {
    if (context == nullptr) context.reset(ZSTD_createDCtx());
    const size_t size = ZSTD_decompressDCtx(context.get(), out.data(), out.size(), in.data(), in.size());
    if (ZSTD_isError(size) == 0) return absl::OkStatus();  // zstd compares the size with the frame's header
    return absl::DataLossError(absl::StrCat("invalid zstd data: ", ZSTD_getErrorName(size)));
  }

  std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context{nullptr, &ZSTD_freeDCtx};
  std::string in, out;
};

ParallelDecompressor::ParallelDecompressor(Sink sink)
    : sink_(std::move(sink)), lanes_(kZstdLanes), pipeline_("decompress", kZstdLanes) {}

ParallelDecompressor::~ParallelDecompressor() = default;

absl::Status ParallelDecompressor::Deliver() {
  const Lane& lane = lanes_[pipeline_.oldest()];
  MAINSTAY_RETURN_IF_ERROR(pipeline_.Await());
  return lane.out.empty() ? absl::OkStatus() : sink_(lane.out);
}

absl::Status ParallelDecompressor::Drain() {
  while (!pipeline_.empty()) MAINSTAY_RETURN_IF_ERROR(Deliver());
  return absl::OkStatus();
}

// This also finds out what is wrong with bytes that are no frame.
absl::Status ParallelDecompressor::ContinueSerially() {
  MAINSTAY_RETURN_IF_ERROR(Drain());
  return serial_.emplace(sink_).Write(std::exchange(pending_, {}));
}

absl::Status ParallelDecompressor::StartFrames() {
  const size_t longest = ZSTD_compressBound(kLongFrame);
  absl::string_view left = pending_;
  bool fits = true;
  while (!left.empty()) {
    const size_t stored = ZSTD_findFrameCompressedSize(left.data(), left.size());
    if (ZSTD_isError(stored) != 0) break;  // its end is still to come
    // "Unknown" and "invalid" are the two highest numbers.
    const auto plain = ZSTD_getFrameContentSize(left.data(), left.size());
    fits = plain <= kLongFrame && stored <= longest;
    if (!fits) break;
    if (pipeline_.full()) MAINSTAY_RETURN_IF_ERROR(Deliver());
    Lane* const lane = &lanes_[pipeline_.next()];
    lane->in.reserve(longest);  // growth would double them
    lane->out.reserve(kLongFrame);
    lane->in.assign(left.data(), stored);
    lane->out.resize(static_cast<size_t>(plain));
    pipeline_.Start([lane] { return lane->Run(); });
    any_ = true;
    left.remove_prefix(stored);
  }
  pending_.erase(0, pending_.size() - left.size());
  return fits && pending_.size() <= longest ? absl::OkStatus() : ContinueSerially();
}

absl::Status ParallelDecompressor::Write(absl::string_view piece) {
  if (serial_) return serial_->Write(piece);
  pending_.append(piece.data(), piece.size());
  return StartFrames();
}

absl::Status ParallelDecompressor::Flush() { return pending_.empty() ? Drain() : ContinueSerially(); }

absl::Status ParallelDecompressor::Finish() const {
  if (serial_) return serial_->Finish();
  return any_ ? absl::OkStatus() : absl::DataLossError("compressed data are truncated");
}

void ParallelDecompressor::Reset() {
  while (!pipeline_.empty()) pipeline_.Await().IgnoreError();  // they follow an error that was returned
  pending_.clear();
  serial_.reset();
  any_ = false;
}

}  // namespace mainstay::backup
