#include "lib/engine/postgres/wal/wal_end.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/crc32c.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::engine::postgres {
namespace {

// WalPage flags (xlog_internal.h).
constexpr uint16_t kContinues = 0x1;   // begins with the rest of a record
constexpr uint16_t kLongHeader = 0x2;  // first page of a file
// The record before was never finished; a new one begins here. PostgreSQL 19 gave this flag the bit that
// says "backup blocks are removable" on nearly every older page. Each major has a higher magic number.
constexpr uint16_t kMagicOf18 = 0xD118;
uint16_t OverwrittenFlag(uint16_t magic) { return magic > kMagicOf18 ? 0x4 : 0x8; }
constexpr size_t kShortHeader = 24, kLongHeaderSize = 40;  // sizes of the headers
constexpr size_t kRecordHeader = 24;
constexpr uint32_t kLongestRecord = 1020 << 20;
constexpr size_t kReadAtOnce = 1 << 20;

template <typename T>
T LoadAs(const char* at) {
  T value;
  std::memcpy(&value, at, sizeof value);
  return value;
}
uint64_t Aligned(uint64_t n) { return (n + 7) & ~uint64_t{7}; }

struct WalPage {
  uint64_t address = 0;
  const char* bytes = nullptr;  // a whole page; valid until the next one is asked for
  uint16_t flags = 0;
  uint32_t timeline = 0;
  uint32_t rest = 0;  // of the record that continues here
  size_t header = 0;
};

class WalFiles {
 public:
  WalFiles(std::string directory, const std::function<absl::Status()>& go_on)
      : directory_(std::move(directory)), go_on_(go_on) {}

  absl::Status List();
  absl::StatusOr<WalEnd> End(uint64_t replayed);
  absl::Status CompleteFirstSegments();

 private:
  std::string Path(uint32_t timeline, uint64_t number) const {
    const uint64_t per_id = (uint64_t{1} << 32) / segment_;
    return absl::StrCat(directory_, "/",
                        absl::StrFormat("%08X%08X%08X", timeline, number / per_id, number % per_id));
  }
  bool Choose(uint64_t number, uint32_t least, uint32_t most = UINT32_MAX);
  std::optional<WalPage> PageAt(uint64_t address);
  std::optional<WalPage> Parse(uint64_t address, const char* bytes) const;
  std::optional<uint64_t> FirstRecord(uint64_t number);
  bool Step(uint64_t* at);
  bool StepOverFirst(uint64_t number, uint64_t* at);
  void FindPrevious(uint64_t number, uint64_t end);
  uint64_t EndOfFile(uint64_t number, uint32_t timeline);
  absl::Status CopyPrefix(uint64_t number, uint32_t parent, uint32_t child, uint64_t end);

  const std::string directory_;
  const std::function<absl::Status()>& go_on_;
  uint64_t segment_ = 0;
  size_t block_ = 8192;
  uint16_t magic_ = 0;                               // depends on the server's version; same in all pages
  std::map<uint64_t, std::vector<uint32_t>> files_;  // number of a segment -> its timelines
  std::map<uint64_t, uint32_t> chosen_;              // ... -> the one that recovery reads
  UniqueFd fd_;
  uint64_t open_ = UINT64_MAX;
  std::string buffer_;
  uint64_t buffered_ = UINT64_MAX;  // address of its first byte
  uint64_t end_ = 0;                // of the last whole record
  uint64_t previous_ = 0;           // where that one begins; 0: not known yet
  absl::Status stopped_;            // by go_on, or by a file that cannot be read
};

absl::Status WalFiles::List() {
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(directory_.c_str()), &closedir);
  if (d == nullptr) return ErrnoStatus(errno, "listing", directory_);
  std::vector<std::array<uint64_t, 3>> names;
  while (const dirent* entry = readdir(d.get())) {
    const absl::string_view name = entry->d_name;
    std::array<uint64_t, 3> n{};
    if (name.size() != 24 || !absl::SimpleHexAtoi(name.substr(0, 8), &n[0]) ||
        !absl::SimpleHexAtoi(name.substr(8, 8), &n[1]) || !absl::SimpleHexAtoi(name.substr(16), &n[2]))
      continue;
    struct stat s {};
    // One size for all; a file that is just being made is shorter.
    if (segment_ == 0 || names.size() < 3) {
      if (fstatat(dirfd(d.get()), entry->d_name, &s, 0) == 0)
        segment_ = std::max(segment_, static_cast<uint64_t>(s.st_size));
    }
    names.push_back(n);
  }
  const bool sound = segment_ >= (1 << 20) && segment_ <= (1 << 30) && (segment_ & (segment_ - 1)) == 0;
  if (!sound) return absl::NotFoundError(absl::StrCat("no WAL files in ", directory_));
  for (const auto& n : names)
    files_[n[1] * ((uint64_t{1} << 32) / segment_) + n[2]].push_back(static_cast<uint32_t>(n[0]));
  for (auto& [number, timelines] : files_) std::sort(timelines.rbegin(), timelines.rend());
  return absl::OkStatus();
}

// A recycled segment has a future name but its old content, so its pages carry other addresses.
std::optional<WalPage> WalFiles::Parse(uint64_t address, const char* bytes) const {
  WalPage page;
  page.address = address;
  page.bytes = bytes;
  page.flags = LoadAs<uint16_t>(bytes + 2);
  page.timeline = LoadAs<uint32_t>(bytes + 4);
  page.rest = LoadAs<uint32_t>(bytes + 16);
  page.header = (page.flags & kLongHeader) != 0 ? kLongHeaderSize : kShortHeader;
  const uint16_t magic = LoadAs<uint16_t>(bytes);
  const bool first = address % segment_ == 0;
  if ((magic_ != 0 ? magic != magic_ : magic >> 8 != 0xD1) || LoadAs<uint64_t>(bytes + 8) != address ||
      page.flags > 0xF || page.timeline == 0 || first != ((page.flags & kLongHeader) != 0))
    return std::nullopt;
  return page;
}

// The newest timeline that has this segment, not older than the one before: as recovery chooses.
bool WalFiles::Choose(uint64_t number, uint32_t least, uint32_t most) {
  const auto found = files_.find(number);
  if (found == files_.end()) return false;
  for (const uint32_t timeline : found->second) {
    if (timeline < least) break;
    if (timeline > most) continue;
    const UniqueFd fd(open(Path(timeline, number).c_str(), O_RDONLY | O_CLOEXEC));
    char header[kLongHeaderSize];
    if (!fd.valid() || pread(fd.get(), header, sizeof header, 0) != sizeof header) continue;
    if (!Parse(number * segment_, header).has_value()) continue;
    magic_ = LoadAs<uint16_t>(header);
    if (const uint32_t size = LoadAs<uint32_t>(header + 36);
        size >= 1024 && size <= 65536 && (size & (size - 1)) == 0)
      block_ = size;
    chosen_[number] = timeline;
    return true;
  }
  return false;
}

std::optional<WalPage> WalFiles::PageAt(uint64_t address) {
  const uint64_t number = address / segment_;
  if (address < buffered_ || address >= buffered_ + buffer_.size() || number != open_) {
    if (stopped_.ok()) stopped_ = go_on_();
    if (!stopped_.ok()) return std::nullopt;
    const auto chosen = chosen_.find(number);
    if (chosen == chosen_.end()) return std::nullopt;
    if (number != open_) {
      const std::string path = Path(chosen->second, number);
      fd_.reset(open(path.c_str(), O_RDONLY | O_CLOEXEC));
      if (!fd_.valid()) {
        stopped_ = ErrnoStatus(errno, "opening", path);
        return std::nullopt;
      }
      open_ = number;
    }
    const uint64_t from = address % segment_;
    buffer_.resize(std::min<uint64_t>(kReadAtOnce, segment_ - from));
    const ssize_t got = pread(fd_.get(), buffer_.data(), buffer_.size(), static_cast<off_t>(from));
    if (got < 0) stopped_ = ErrnoStatus(errno, "reading", Path(chosen->second, number));
    buffer_.resize(got < 0 ? 0 : static_cast<size_t>(got) / block_ * block_);
    buffered_ = address;
    if (buffer_.empty()) return std::nullopt;
  }
  return Parse(address, buffer_.data() + (address - buffered_));
}

// The position of the first record that starts in this segment.
std::optional<uint64_t> WalFiles::FirstRecord(uint64_t number) {
  for (uint64_t address = number * segment_; address < (number + 1) * segment_; address += block_) {
    const auto page = PageAt(address);
    if (!page.has_value()) return std::nullopt;
    const uint64_t rest = (page->flags & kContinues) != 0 ? page->rest : 0;
    if (rest <= block_ - page->header) return address + page->header + Aligned(rest);
  }
  return std::nullopt;
}

// Advances by one record; false if no complete record starts at `*at`.
bool WalFiles::Step(uint64_t* at) {
  uint64_t address = *at / block_ * block_;
  auto page = PageAt(address);
  if (!page.has_value()) return false;
  const uint64_t start = *at == address ? address + page->header : *at;
  size_t from = start - address;
  if (from < page->header || (from == page->header && (page->flags & kContinues) != 0)) return false;
  const uint32_t length = LoadAs<uint32_t>(page->bytes + from);  // aligned, so it is on this page
  if (length < kRecordHeader || length > kLongestRecord) return false;
  char header[kRecordHeader];
  uint32_t done = 0, crc = 0;
  for (;;) {
    const uint32_t here = std::min<uint32_t>(length - done, static_cast<uint32_t>(block_ - from));
    const uint32_t of_header = done < kRecordHeader ? std::min<uint32_t>(here, kRecordHeader - done) : 0;
    std::memcpy(header + std::min<size_t>(done, kRecordHeader), page->bytes + from, of_header);
    crc = Crc32c(crc, {page->bytes + from + of_header, here - of_header});
    done += here;
    from += here;
    if (done == length) break;
    const uint32_t timeline = page->timeline;
    page = PageAt(address += block_);
    if (!page.has_value() || page->timeline < timeline) return false;
    if ((page->flags & OverwrittenFlag(magic_)) != 0) {
      *at = address;
      return true;
    }
    if ((page->flags & kContinues) == 0 || page->rest != length - done) return false;
    from = page->header;
  }
  const uint64_t link = LoadAs<uint64_t>(header + 8);
  if (previous_ != 0 ? link != previous_ : link >= start) return false;
  if (Crc32c(crc, {header, 20}) != LoadAs<uint32_t>(header + 20)) return false;
  previous_ = start;
  *at = address + Aligned(from);
  // After a switch (manager 0, kind 4) the rest of the segment is empty.
  const auto info = static_cast<uint8_t>(header[16]);
  if (header[17] == 0 && (info & 0xF0) == 0x40) *at = (*at + segment_ - 1) / segment_ * segment_;
  end_ = *at;
  return true;
}

// Advances over the first whole record that begins in this segment, which must be complete: its link is not checked.
bool WalFiles::StepOverFirst(uint64_t number, uint64_t* at) {
  std::optional<uint64_t> next = FirstRecord(number);
  while (next.has_value() && previous_ == 0 && *next < (number + 1) * segment_ && Step(&*next)) *at = *next;
  return previous_ != 0;
}

// Behind the end of the log, a page holds what the file held before. That may be a whole record with a good
// checksum, and only its link to the record before gives it away. That record may begin in an earlier file. If a
// checkpoint has removed that file, `end` is its redo position, where a record does begin.
void WalFiles::FindPrevious(uint64_t number, uint64_t end) {
  for (;; --number) {
    uint64_t at = FirstRecord(number).value_or(end);
    // A redo position is behind the header of its page.
    const auto reached = [&] {
      return at == end || (at % block_ == 0 && at < end && end - at <= kLongHeaderSize);
    };
    while (at < end && !reached() && Step(&at)) {
    }
    if (!reached()) previous_ = 0;
    if (previous_ != 0 || !reached()) return;
    const auto first = PageAt(number * segment_);
    if (!first.has_value() || number == 0 || !Choose(number - 1, 0, first->timeline)) return;
  }
}

absl::StatusOr<WalEnd> WalFiles::End(uint64_t replayed) {
  uint64_t before = replayed == 0 ? 0 : (replayed - 1) / segment_;
  // (A checkpoint may have removed what ends exactly there.)
  if (!Choose(before, 0) && (replayed % segment_ != 0 || !Choose(++before, 0)))
    return absl::NotFoundError(absl::StrCat("no file in ", directory_, " holds ", FormatLsn(replayed)));
  uint64_t last = before;
  while (Choose(last + 1, chosen_[last])) ++last;
  // Start in the last but one segment: a record may continue from there into the last and be incomplete.
  uint64_t at = replayed;
  for (uint64_t number = last; number > before + 1 && !StepOverFirst(--number, &at);) {
  }
  if (previous_ == 0) {
    at = replayed;
    FindPrevious(before, replayed);
  }
  end_ = at;
  while (Step(&at)) {
  }
  MAINSTAY_RETURN_IF_ERROR(stopped_);
  return WalEnd{end_, chosen_[std::clamp((end_ - 1) / segment_, before, last)]};
}

// Behind the last whole record of that one file.
uint64_t WalFiles::EndOfFile(uint64_t number, uint32_t timeline) {
  chosen_.clear();
  open_ = UINT64_MAX;
  previous_ = 0;
  if (!Choose(number, timeline, timeline)) return number * segment_;
  end_ = FirstRecord(number).value_or(number * segment_);
  for (uint64_t at = end_; Step(&at);) {
  }
  return end_;
}

absl::Status WalFiles::CopyPrefix(uint64_t number, uint32_t parent, uint32_t child, uint64_t end) {
  const std::string from = Path(parent, number), to = Path(child, number);
  const UniqueFd in(open(from.c_str(), O_RDONLY | O_CLOEXEC));
  if (!in.valid()) return ErrnoStatus(errno, "opening", from);
  const UniqueFd out(open(to.c_str(), O_WRONLY | O_CLOEXEC));
  if (!out.valid()) return ErrnoStatus(errno, "opening", to);
  for (uint64_t left = end - number * segment_; left > 0;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string bytes,
                              ReadHead(in.get(), from, std::min<uint64_t>(left, kReadAtOnce)));
    if (bytes.empty()) return absl::DataLossError(absl::StrCat(from, " is shorter than a WAL segment"));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(out.get(), bytes, to));
    left -= bytes.size();
  }
  return fdatasync(out.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "syncing", to);
}

absl::Status WalFiles::CompleteFirstSegments() {
  for (const auto& [number, timelines] : files_) {
    if (timelines.size() < 2) continue;
    const uint32_t child = timelines.front();
    const auto history = ReadFile(absl::StrFormat("%s/%08X.history", directory_, child), kMaxHistoryBytes);
    if (absl::IsNotFound(history.status())) continue;
    MAINSTAY_RETURN_IF_ERROR(history.status());
    MAINSTAY_ASSIGN_OR_RETURN(const Lineage lineage, ParseHistory(child, *history));
    if (lineage.ancestors.empty() || lineage.ancestors.back().end / segment_ != number) continue;
    const TimelineEnd& fork = lineage.ancestors.back();
    // All or nothing: a server that has read from the child's file exits if it must then stream the parent.
    const bool hides = EndOfFile(number, child) < fork.end && EndOfFile(number, fork.timeline) >= fork.end;
    MAINSTAY_RETURN_IF_ERROR(stopped_);
    if (hides) MAINSTAY_RETURN_IF_ERROR(CopyPrefix(number, fork.timeline, child, fork.end));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<WalEnd> FindWalEnd(const std::string& directory, uint64_t replayed,
                                  const std::function<absl::Status()>& go_on) {
  WalFiles log(directory, go_on);
  MAINSTAY_RETURN_IF_ERROR(log.List());
  return log.End(replayed);
}

absl::Status CompleteFirstSegments(const std::string& directory) {
  const std::function<absl::Status()> go_on = [] { return absl::OkStatus(); };
  WalFiles log(directory, go_on);
  absl::Status done = log.List();
  if (done.ok()) done = log.CompleteFirstSegments();
  return absl::IsNotFound(done) ? absl::OkStatus() : done;  // a restartpoint has recycled the files
}

}  // namespace mainstay::engine::postgres
