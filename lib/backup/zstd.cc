#include "lib/backup/zstd.h"

#include <zstd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr size_t kBuffer = 128 * 1024;  // a block of zstd
// Bounds the memory for frames from other programs; Mainstay's own never need more.
constexpr int kMaxWindowLog = 23;

}  // namespace

void Compressor::Free::operator()(ZSTD_CCtx_s* context) const { ZSTD_freeCCtx(context); }
void Decompressor::Free::operator()(ZSTD_DCtx_s* context) const { ZSTD_freeDCtx(context); }

Compressor::Compressor(Sink sink, int level, size_t frame)
    : sink_(std::move(sink)), context_(ZSTD_createCCtx()), frame_(frame) {
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, level);
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  in_.reserve(frame);
  if (frame == 0) buffer_.resize(kBuffer);
}

absl::Status Compressor::WriteFrame() {
  buffer_.resize(ZSTD_compressBound(in_.size()));
  const size_t size = ZSTD_compress2(context_.get(), buffer_.data(), buffer_.size(), in_.data(), in_.size());
  if (ZSTD_isError(size) != 0)
    return absl::InternalError(absl::StrCat("compressing: ", ZSTD_getErrorName(size)));
  in_.clear();
  any_ = true;
  return sink_(absl::string_view(buffer_.data(), size));
}

absl::Status Compressor::Run(absl::string_view piece, bool end) {
  ZSTD_inBuffer in{piece.data(), piece.size(), 0};
  for (;;) {
    ZSTD_outBuffer out{buffer_.data(), buffer_.size(), 0};
    const size_t left = ZSTD_compressStream2(context_.get(), &out, &in, end ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(left) != 0)
      return absl::InternalError(absl::StrCat("compressing: ", ZSTD_getErrorName(left)));
    if (out.pos > 0) MAINSTAY_RETURN_IF_ERROR(sink_(absl::string_view(buffer_.data(), out.pos)));
    if (end ? left == 0 : in.pos == in.size) return absl::OkStatus();
  }
}

absl::Status Compressor::Write(absl::string_view piece) {
  if (frame_ == 0) return Run(piece, false);
  while (!piece.empty()) {
    const size_t fits = std::min(piece.size(), frame_ - in_.size());
    in_.append(piece.data(), fits);
    piece.remove_prefix(fits);
    if (in_.size() == frame_) MAINSTAY_RETURN_IF_ERROR(WriteFrame());
  }
  return absl::OkStatus();
}

absl::Status Compressor::Finish() {
  if (frame_ == 0) return Run("", true);
  return in_.empty() && any_ ? absl::OkStatus() : WriteFrame();
}

Decompressor::Decompressor(Sink sink) : sink_(std::move(sink)), context_(ZSTD_createDCtx()) {
  ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, kMaxWindowLog);
  buffer_.resize(kBuffer);
}

absl::Status Decompressor::Write(absl::string_view piece) {
  ZSTD_inBuffer in{piece.data(), piece.size(), 0};
  bool full = false;  // zstd may still hold buffered output
  while (in.pos < in.size || full) {
    ZSTD_outBuffer out{buffer_.data(), buffer_.size(), 0};
    const size_t left = ZSTD_decompressStream(context_.get(), &out, &in);
    if (ZSTD_isError(left) != 0)
      return absl::DataLossError(absl::StrCat("invalid zstd data: ", ZSTD_getErrorName(left)));
    any_ = true;
    between_frames_ = left == 0;
    full = out.pos == out.size && !between_frames_;
    if (out.pos > 0) MAINSTAY_RETURN_IF_ERROR(sink_(absl::string_view(buffer_.data(), out.pos)));
  }
  return absl::OkStatus();
}

absl::Status Decompressor::Finish() const {
  if (any_ && between_frames_) return absl::OkStatus();
  return absl::DataLossError("compressed data are truncated");
}

}  // namespace mainstay::backup
