#include "lib/backup/object_reader.h"

#include <utility>

#include "lib/backup/objects.h"
#include "lib/base/result.h"

namespace mainstay::backup {

ObjectReader::ObjectReader(store::ObjectStore* store, size_t count, const ReadAhead::Names& name_of,
                           Options options)
    : name_of_(name_of),
      options_(std::move(options)),
      objects_(store, count, name_of, {.checksum = options_.checksum, .on_wait = [this] { Report(); }}),
      plain_([this](absl::string_view piece) { return (*sink_)(piece); }) {}

void ObjectReader::Report() {
  reported_at_ = BootClock().Now();
  if (options_.on_read) options_.on_read(std::exchange(unreported_, 0));
}

absl::Status ObjectReader::Read(bool last) {
  absl::Status written;
  const absl::Status got = objects_.Next([&](absl::string_view piece) {
    unreported_ += piece.size();
    if (BootClock().Now() - reported_at_ >= kProgressInterval) Report();
    return written = plain_.Write(piece);
  });
  MAINSTAY_RETURN_IF_ERROR(written);
  // Also after a failed download: a restore says up to which time the WAL is intact.
  MAINSTAY_RETURN_IF_ERROR(plain_.Flush());
  MAINSTAY_RETURN_IF_ERROR(got);
  return last ? plain_.Finish() : absl::OkStatus();
}

absl::Status ObjectReader::Next(const Sink& sink, bool last) {
  sink_ = &sink;
  const absl::Status status = Read(last);
  sink_ = nullptr;
  if (last || !status.ok()) plain_.Reset();
  Report();
  return WithObjectName(status, name_of_(next_++));
}

absl::Status ReadParts(store::ObjectStore* store, const std::string& folder, PartNamer name_of,
                       const BackupStream& stream, ObjectReader::Options options, const Sink& sink,
                       const PartRange& range) {
  if (stream.parts <= range.skip) return absl::DataLossError(folder + stream.name + " has too few parts");
  const uint32_t count = stream.parts - range.skip;
  const auto name = [&](size_t i) {
    return folder + name_of(stream, range.skip + static_cast<uint32_t>(i + 1));
  };
  ObjectReader parts(store, count, name, std::move(options));
  for (uint32_t part = 1; part <= count; ++part) {
    MAINSTAY_RETURN_IF_ERROR(parts.Next(sink, part == count));
    if (range.after_part) range.after_part();
  }
  return absl::OkStatus();
}

}  // namespace mainstay::backup
