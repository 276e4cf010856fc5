#include "lib/backup/part_writer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr size_t kLargerParts = 5;  // size factor; lets a stream hold 17 TB

}  // namespace

void PartWriter::Begin(BackupStream stream, std::string doing) {
  stream.encrypted = !options_.recipients.empty();
  streams_.push_back(std::move(stream));
  progress_.doing = std::move(doing);
  compressor_ = std::make_unique<ParallelCompressor>([this](absl::string_view piece) { return Add(piece); },
                                                     std::min(kLongFrame, options_.part_bytes),
                                                     options_.parallel ? kZstdLanes : 1);
  uploads_ = std::make_unique<PartUploads>(store_, options_.parallel ? kUploads : 1);
}

absl::Status PartWriter::Data(absl::string_view piece) {
  streams_.back().bytes += piece.size();
  bytes_ += piece.size();
  return compressor_->Write(piece);
}

absl::Status PartWriter::End() {
  MAINSTAY_RETURN_IF_ERROR(compressor_->Finish());
  MAINSTAY_RETURN_IF_ERROR(Store());
  return uploads_->Finish();
}

size_t PartWriter::PartBytes() const {
  return options_.part_bytes * (streams_.back().parts < options_.max_parts / 10 ? 1 : kLargerParts);
}

absl::Status PartWriter::Append(absl::string_view piece) {
  const size_t room = PartBytes() + 2 * kLongFrame;
  std::string* const part = uploads_->part();
  if (part->capacity() < room) part->reserve(room);  // growth by append would double it
  part->append(piece.data(), piece.size());
  return absl::OkStatus();
}

absl::Status PartWriter::Add(absl::string_view piece) {
  if (!options_.recipients.empty() && !sealed_)
    sealed_.emplace(options_.recipients, [this](absl::string_view sealed) { return Append(sealed); });
  MAINSTAY_RETURN_IF_ERROR(sealed_ ? sealed_->Write(piece) : Append(piece));
  return uploads_->part()->size() >= PartBytes() ? Store() : uploads_->Collect();
}

absl::Status PartWriter::Store() {
  if (sealed_) MAINSTAY_RETURN_IF_ERROR(sealed_->Finish());
  sealed_.reset();
  const size_t size = uploads_->part()->size();
  if (size == 0) return absl::OkStatus();
  BackupStream& stream = streams_.back();
  if (stream.parts == options_.max_parts) {
    return absl::OutOfRangeError(absl::StrCat(
        stream.name, " is too large: at most ", stream.stored_bytes >> 30,
        " GB can be stored in one piece; spread the data over more tablespaces (for a dump: databases)"));
  }
  stream.stored_bytes += size;
  MAINSTAY_RETURN_IF_ERROR(
      uploads_->Start(folder_ + name_of_(stream, ++stream.parts), [this, size, bytes = bytes_] {
        progress_.bytes = bytes;
        progress_.stored_bytes += size;
        tell_(progress_);
      }));
  if (stream.parts != options_.max_parts / 10) return absl::OkStatus();
  // The parts grow now, and one of them takes the memory of all lanes.
  MAINSTAY_RETURN_IF_ERROR(uploads_->Finish());
  uploads_ = std::make_unique<PartUploads>(store_, 1);
  return absl::OkStatus();
}

absl::Status CheckParts(store::ObjectStore* store, const std::string& folder, PartNamer name_of,
                        const std::vector<BackupStream>& streams) {
  for (const BackupStream& stream : streams) {
    uint64_t bytes = 0;
    uint32_t next = 1;  // they are listed in order
    const auto count = [&](const store::ObjectInfo& object) {
      while (next <= stream.parts && folder + name_of(stream, next) < object.name) ++next;
      if (next <= stream.parts && folder + name_of(stream, next) == object.name) bytes += object.size;
    };
    MAINSTAY_RETURN_IF_ERROR(
        store->ListAll(absl::StrCat(folder, stream.name, "-"), "", count, BootClock().Now() + kPartPatience));
    if (bytes == stream.stored_bytes) continue;
    return absl::DataLossError(absl::StrCat(
        "parts of the backup in ", folder, " were deleted while it was made (", stream.name, " has ", bytes,
        " of ", stream.stored_bytes, " bytes); check the storage's lifecycle rules"));
  }
  return absl::OkStatus();
}

}  // namespace mainstay::backup
