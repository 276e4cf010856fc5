#include "lib/engine/postgres/log_match.h"

#include <dirent.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/engine/postgres/wal/wal_scan.h"

namespace mainstay::engine::postgres {
namespace {

// Pieces never cross the end of a file: those have 1 MiB or a multiple.
constexpr uint64_t kFirstPiece = 64 << 10;
constexpr uint64_t kPiece = 1 << 20;
// A record has at most 1 GiB, and a primary under Mainstay commits several times a second.
constexpr int kMaxPieces = 2048;
// Discarded WAL is read without a deadline. A stop leaves a few hundred bytes, and perhaps the rest of a file.
constexpr uint64_t kMaxDiscarded = 64 << 20;

constexpr char kHash[] =
    "SELECT pg_catalog.encode(pg_catalog.sha256("
    "pg_catalog.pg_read_binary_file($1, $2::int8, $3::int8, true)), 'hex')";

std::string Sha256Hex(absl::string_view bytes) {
  unsigned char hash[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash);
  return absl::BytesToHexString(absl::string_view(reinterpret_cast<const char*>(hash), sizeof hash));
}

}  // namespace

uint32_t NewestTimeline(const std::string& wal, absl::string_view place) {
  uint32_t newest = 0;
  const std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir(wal.c_str()), &closedir);
  if (dir == nullptr) return 0;
  while (const dirent* entry = readdir(dir.get())) {
    const absl::string_view name = entry->d_name;
    if (name.size() == 24 && name.substr(8) == place)
      newest = std::max(newest, TimelineOfWalFile(name).value_or(0));
  }
  return newest;
}

// A file of a newer timeline begins with a copy of what its ancestors wrote into the same file.
std::string LogMatcher::PathOf(uint32_t timeline, uint64_t position) const {
  for (uint32_t t = timeline; t > 0; --t) {
    std::string path = absl::StrCat(wal_, "/", WalFileName(t, position, segment_));
    if (access(path.c_str(), R_OK) == 0) return path;
  }
  return "";
}

absl::StatusOr<std::string> LogMatcher::Read(uint32_t timeline, uint64_t from, uint64_t to) const {
  const std::string path = PathOf(timeline, from);
  if (path.empty()) return absl::NotFoundError("no file of the log holds this position");
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  std::string out(to - from, '\0');
  size_t have = 0;
  while (have < out.size()) {
    const ssize_t n =
        pread(fd.get(), out.data() + have, out.size() - have, static_cast<off_t>(from % segment_ + have));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return ErrnoStatus(errno, "reading", path);
    if (n == 0) return absl::NotFoundError(absl::StrCat(path, " is shorter than a file of the log"));
    have += static_cast<size_t>(n);
  }
  return out;
}

absl::StatusOr<std::string> LogMatcher::LeaderHash(uint64_t from, uint64_t to, MonoTime deadline) {
  // Newest first, try the primary's timelines that have this segment and did not end before `to`.
  for (size_t i = line_.ancestors.size() + 1; i-- > 0;) {
    const bool current = i == line_.ancestors.size();
    if (!current && line_.ancestors[i].end < to) break;
    const uint64_t begin = i == 0 ? 0 : line_.ancestors[i - 1].end;
    if (begin / segment_ > from / segment_) continue;
    const std::string name = absl::StrCat(
        "pg_wal/", WalFileName(current ? line_.current : line_.ancestors[i].timeline, from, segment_));
    // An archiving server renames the last file of a timeline that it left.
    for (const char* suffix : {"", ".partial"}) {
      MAINSTAY_ASSIGN_OR_RETURN(
          const Rows rows,
          leader_->Query(kHash, {name + suffix, std::to_string(from % segment_), std::to_string(to - from)},
                         deadline));
      if (!rows.null(0, 0)) return rows.text(0, 0);
      if (current) break;
    }
  }
  return std::string();
}

absl::StatusOr<LogMatch> LogMatcher::Match(uint32_t timeline, uint64_t position, MonoTime deadline) {
  uint64_t to = position;
  bool compared = false;
  for (int i = 0; i < kMaxPieces && to > 0; ++i) {
    const uint64_t piece = i == 0 ? kFirstPiece : kPiece;
    const uint64_t from = (to - 1) / piece * piece;
    const auto bytes = Read(timeline, from, to);
    if (absl::IsNotFound(bytes.status())) break;
    if (!bytes.ok()) return bytes.status();
    const auto records = ReadWalRecords(from, *bytes, position, segment_);
    if (!records.has_value()) break;
    // After the last complete record the two logs may differ.
    const uint64_t end = compared ? to : std::min(to, records->end);
    to = from;
    if (end <= from) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const std::string hash, LeaderHash(from, end, deadline));
    if (hash.empty()) return LogMatch::kGone;
    if (hash != Sha256Hex(absl::string_view(*bytes).substr(0, end - from))) return LogMatch::kOther;
    compared = true;
    if (records->timed) return LogMatch::kSame;
  }
  // All local WAL matches, as in a clone that has received little so far.
  return compared ? LogMatch::kSame : LogMatch::kGone;
}

bool LogMatcher::RecordBetween(uint32_t timeline, uint64_t from, uint64_t end) const {
  const uint64_t page = from / kWalPage * kWalPage;
  const auto bytes = Read(timeline, page, page + kWalPage);
  if (!bytes.ok()) return true;
  const auto next = WalRecordEnd(from, *bytes, segment_);
  return next.has_value() && *next <= end;
}

bool LogMatcher::EndsWithShutdown(uint32_t timeline, uint64_t end, uint32_t length) const {
  const size_t aligned = (size_t{length} + 7) / 8 * 8;
  std::string record;
  for (uint64_t to = end; record.size() < aligned && to > 0;) {
    const uint64_t page = (to - 1) / kWalPage * kWalPage;
    const uint64_t first = page + PageHeader(page, segment_);
    const auto bytes =
        to > first ? Read(timeline, std::max(first, to - (aligned - record.size())), to) : std::string();
    if (!bytes.ok()) return false;
    record.insert(0, *bytes);
    to = page;
  }
  return record.size() == aligned && IsShutdownCheckpoint(absl::string_view(record).substr(0, length));
}

bool LogMatcher::ClientWritesBetween(uint32_t timeline, uint64_t from, uint64_t end) const {
  if (end - from > kMaxDiscarded) return true;
  WalScan scan(segment_, UINT64_MAX, INT64_MAX);
  // Begin a page earlier: that may hold the message which shows the first commit to be the agent's.
  uint64_t at = from / kWalPage * kWalPage;
  if (at % segment_ != 0) at -= kWalPage;
  while (at < end) {
    const uint64_t to = std::min(end, (at / kPiece + 1) * kPiece);
    const auto bytes = Read(timeline, at, to);
    if (!bytes.ok()) return true;
    scan.Write(at, *bytes);
    at = to;
  }
  scan.Finish();
  return !scan.NoClientWrites(from, end);
}

}  // namespace mainstay::engine::postgres
