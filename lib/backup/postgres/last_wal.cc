#include "lib/backup/postgres/last_wal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/former_files.h"
#include "lib/backup/postgres/stopped_primary.h"
#include "lib/backup/postgres/unarchived_wal.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_scan.h"

namespace mainstay::backup {
namespace {

constexpr char kLastWal[] = ".last-wal-";

std::optional<Slot> ArchiveSlotIn(const std::string& data_dir) {
  std::optional<Slot> out;
  for (const engine::postgres::SlotFile& slot : engine::postgres::SlotsOnDisk(data_dir)) {
    if (absl::StartsWith(slot.name, kArchiveSlotPrefix) && slot.restart != 0 &&
        (!out || slot.name > out->name))
      out = Slot{slot.name, slot.restart, false};
  }
  return out;
}

struct WalFile {
  std::string folder, name;
  uint64_t bytes = 0;
  std::optional<uint64_t> start;  // of a segment; a history file has none
};

// Sorted by name.
absl::StatusOr<std::vector<WalFile>> WalFilesIn(const std::string& folder) {
  std::vector<WalFile> out;
  std::error_code error;
  for (std::filesystem::directory_iterator it(folder, error), end; !error && it != end; it.increment(error)) {
    WalFile file{folder, it->path().filename().string(), 0, std::nullopt};
    uint64_t high = 0, low = 0;
    const bool segment = file.name.size() == 24 && absl::SimpleHexAtoi(file.name.substr(8, 8), &high) &&
                         absl::SimpleHexAtoi(file.name.substr(16), &low);
    if (!segment && !absl::EndsWith(file.name, ".history")) continue;
    file.bytes = it->file_size(error);
    if (error) break;
    if (segment) file.start = (high << 32) + low * file.bytes;
    out.push_back(std::move(file));
  }
  if (error && error != std::errc::no_such_file_or_directory)
    return ErrnoStatus(error.value(), "reading", folder);
  std::sort(out.begin(), out.end(), [](const WalFile& a, const WalFile& b) { return a.name < b.name; });
  return out;
}

absl::Status CopyDurably(const std::string& from, const std::string& to) {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(DirName(to), 0700));
  std::error_code error;
  std::filesystem::copy_file(from, to, std::filesystem::copy_options::skip_existing, error);
  if (error) return ErrnoStatus(error.value(), "copying", from);
  MAINSTAY_RETURN_IF_ERROR(engine::postgres::SyncPath(to));
  return SyncDir(DirName(to));
}

// Copies, because the server that pg_upgrade starts writes on in the last segment.
absl::Status CopyLastWal(const std::string& data_dir, const Slot& slot, const PrimaryFacts& facts,
                         const std::string& to, MonoTime deadline) {
  std::vector<WalFile> wanted;
  uint64_t bytes = 0;
  for (const std::string& folder : {data_dir + "/pg_wal", UnarchivedWalDir(data_dir)}) {
    MAINSTAY_ASSIGN_OR_RETURN(std::vector<WalFile> files, WalFilesIn(folder));
    const uint64_t from = folder == UnarchivedWalDir(data_dir) ? 0 : std::min(slot.restart, facts.redo);
    for (WalFile& file : files) {
      if (file.start && (*file.start >= facts.flushed || *file.start + file.bytes < from)) continue;
      bytes += file.bytes;
      wanted.push_back(std::move(file));
    }
  }
  MAINSTAY_RETURN_IF_ERROR(engine::postgres::CheckRoom({{DirName(data_dir), bytes}}));
  for (const WalFile& file : wanted) {
    if (BootClock().Now() >= deadline) return absl::DeadlineExceededError("it took too long");
    MAINSTAY_RETURN_IF_ERROR(
        CopyDurably(absl::StrCat(file.folder, "/", file.name), absl::StrCat(to, "/pg_wal/", file.name)));
  }
  for (const std::string& name :
       {std::string("/global/pg_control"), absl::StrCat("/pg_replslot/", slot.name, "/state")})
    MAINSTAY_RETURN_IF_ERROR(CopyDurably(data_dir + name, to + name));
  MAINSTAY_RETURN_IF_ERROR(SyncDir(to + "/pg_replslot"));
  return SyncDir(to);
}

// A recovery to a time needs a later commit, so the archive is complete until the last one. 0: none is there.
absl::StatusOr<int64_t> LastCommitTime(const std::string& wal_dir) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<WalFile> files, WalFilesIn(wal_dir));
  int64_t newest_ms = 0;
  for (auto file = files.rbegin(); file != files.rend() && newest_ms == 0; ++file) {
    if (!file->start) continue;
    const std::string path = absl::StrCat(wal_dir, "/", file->name);
    const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
    const store::Content content = store::Content::OfFile(fd.get(), file->bytes);
    engine::postgres::WalScan scan(file->bytes, 0, INT64_MAX);
    std::string piece;
    for (uint64_t at = 0; at < file->bytes; at += piece.size()) {
      MAINSTAY_RETURN_IF_ERROR(content.Read(at, store::kCopyStep, &piece));
      scan.Write(*file->start + at, piece);
    }
    scan.Finish();
    newest_ms = scan.newest_ms();
  }
  return newest_ms;
}

absl::Status StoreLastWal(const std::string& dir, WalArchiver::Options options, store::ObjectStore* store) {
  const std::optional<Slot> slot = ArchiveSlotIn(dir);
  if (!slot) return absl::DataLossError(absl::StrCat(dir, " does not name its archive"));
  options.wal_dir = dir + "/pg_wal";
  options.kept_dir.clear();
  options.former_system_id.clear();
  options.idle_interval = Duration::zero();
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t commit_ms, LastCommitTime(options.wal_dir));
  StoppedPrimary stopped(dir, *slot, commit_ms != 0 ? commit_ms : LastWalTime(dir));
  WalArchiver archiver(std::move(options), &stopped, store);
  // Only the last piece fails so: an earlier attempt has stored it.
  if (absl::Status stored = archiver.Step(); !absl::IsAlreadyExists(stored)) MAINSTAY_RETURN_IF_ERROR(stored);
  Log(LogLevel::kInfo, "backup", "the archive of the former data is complete",
      {{"archive", archiver.status().archive}});
  return absl::OkStatus();
}

}  // namespace

absl::Status SetLastWalAside(const std::string& data_dir, MonoTime deadline) {
  const std::optional<Slot> slot = ArchiveSlotIn(data_dir);
  if (!slot) return absl::OkStatus();
  const std::string unfinished = absl::StrCat(data_dir, kLastWal, "new");
  const std::string dir = absl::StrCat(data_dir, kLastWal, UnixMillis());
  const absl::StatusOr<PrimaryFacts> facts = StoppedPrimary(data_dir, *slot, 0).Probe(deadline);
  if (facts.ok() && !facts->writable) return absl::OkStatus();
  absl::Status status = facts.ok() ? DeleteTree(unfinished) : facts.status();
  if (status.ok()) status = CopyLastWal(data_dir, *slot, *facts, unfinished, deadline);
  if (status.ok() && rename(unfinished.c_str(), dir.c_str()) != 0)
    status = ErrnoStatus(errno, "renaming", unfinished);
  if (status.ok()) return SyncDir(DirName(dir));
  status.Update(DeleteTree(unfinished));
  return absl::Status(status.code(),
                      absl::StrCat("the WAL that is not archived yet could not be kept: ", status.message()));
}

int64_t LastWalTime(const std::string& dir) {
  int64_t unix_ms = 0;
  return absl::SimpleAtoi(dir.substr(dir.rfind('-') + 1), &unix_ms) ? unix_ms : 0;
}

std::vector<std::string> LastWalDirs(const std::string& data_dir) {
  std::vector<std::string> out;
  const std::string prefix = std::filesystem::path(data_dir).filename().string() + kLastWal;
  std::error_code error;  // then there are no data either
  for (std::filesystem::directory_iterator it(DirName(data_dir), error), end; !error && it != end;
       it.increment(error)) {
    if (absl::StartsWith(it->path().filename().string(), prefix) && LastWalTime(it->path().string()) != 0)
      out.push_back(it->path().string());
  }
  std::sort(out.begin(), out.end());
  return out;
}

absl::Status FinishArchive(const std::string& dir, const std::string& serving, WalArchiver::Options options,
                           store::ObjectStore* store) {
  // It is deleted first, so a directory without it is what an interruption has left.
  const std::string control = dir + "/global/pg_control";
  if (engine::postgres::Exists(control)) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string system_id, engine::postgres::DataDir(dir, "").SystemId());
    if (system_id != serving) MAINSTAY_RETURN_IF_ERROR(StoreLastWal(dir, std::move(options), store));
    MAINSTAY_RETURN_IF_ERROR(engine::postgres::Remove(control));
  }
  return DeleteTree(dir);
}

}  // namespace mainstay::backup
