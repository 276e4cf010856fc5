#include "lib/backup/postgres/unarchived_wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/backup/postgres/layout.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/logical_slots.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

using engine::postgres::Lineage;
using Deadline = std::function<MonoTime()>;  // of the next request

constexpr uint64_t kPiece = 128 << 10;
constexpr char kUnfinished[] = ".new";

absl::StatusOr<Lineage> LineageOf(Primary* leader, uint32_t timeline, MonoTime deadline) {
  if (timeline == 1) return Lineage{1, {}};
  std::string file = HistoryObject(timeline);
  file.erase(0, file.rfind('/') + 1);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                            leader->ReadWal(file, 0, engine::postgres::kMaxHistoryBytes, deadline));
  return engine::postgres::ParseHistory(timeline, text);
}

// Where the oldest of `files` begins; `from` when none is older.
uint64_t Oldest(const std::vector<std::string>& files, uint64_t from, uint64_t segment) {
  for (const std::string& file : files) {
    const auto wal = ParseWalObject(SegmentObject(file), segment);
    if (wal) from = std::min(from, wal->start);
  }
  return from;
}

absl::Status CopySegment(Primary* leader, const std::string& file, uint64_t start, uint64_t segment,
                         const std::string& to, const Deadline& deadline) {
  const std::string unfinished = to + kUnfinished;
  const UniqueFd fd(open(unfinished.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, "creating", unfinished);
  for (uint64_t at = 0; at < segment;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string piece,
                              leader->ReadWal(file, at, std::min(kPiece, segment - at), deadline()));
    uint64_t address = 0;
    if (piece.size() >= kAddressAt + sizeof address)
      memcpy(&address, piece.data() + kAddressAt, sizeof address);
    // The primary recycles a file once its WAL is archived.
    if (piece.empty() || (at == 0 && address != start))
      return absl::NotFoundError(absl::StrCat("the primary no longer has ", file));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(fd.get(), piece, unfinished));
    at += piece.size();
  }
  if (fsync(fd.get()) != 0) return ErrnoStatus(errno, "writing", unfinished);
  if (rename(unfinished.c_str(), to.c_str()) != 0) return ErrnoStatus(errno, "renaming", unfinished);
  return SyncDir(DirName(to));
}

// Copies the segments from `from` to `to` that the primary still has; `kept` is its ListUnarchivedWal. Newest
// first, so that pg_wal never has a hole; the oldest may be archived meanwhile.
absl::Status CopyWal(Primary* leader, const PrimaryFacts& facts, const std::vector<std::string>& kept,
                     uint64_t from, uint64_t to, const std::string& dir, const Deadline& deadline) {
  if (from >= to) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Lineage lineage, LineageOf(leader, facts.timeline, deadline()));
  std::vector<std::pair<uint64_t, std::string>> missing;
  for (uint64_t end = to; end > from; end -= facts.segment) {
    const uint64_t at = end - facts.segment;
    std::string file =
        engine::postgres::WalFileName(TimelineOfSegment(lineage, at, facts.segment), at, facts.segment);
    if (access(absl::StrCat(dir, "/", file).c_str(), F_OK) != 0) missing.emplace_back(at, std::move(file));
  }
  if (missing.empty()) return absl::OkStatus();
  // Leave as much space free as the WAL takes: the database needs it more than the archive does.
  MAINSTAY_RETURN_IF_ERROR(
      engine::postgres::CheckRoom({{dir, missing.size() * facts.segment + (to - from)}}));
  if (access(dir.c_str(), F_OK) != 0) MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir, 0700));
  const std::string statuses = dir + "/archive_status/";
  for (const auto& [at, file] : missing) {
    const std::string path = absl::StrCat(dir, "/", file);
    const bool there = std::find(kept.begin(), kept.end(), file) != kept.end();
    const absl::Status copied =
        CopySegment(leader, there ? absl::StrCat(kUnarchivedWalFolder, "/", file) : file, at, facts.segment,
                    path, deadline);
    if (!copied.ok()) unlink((path + kUnfinished).c_str());
    if (absl::IsNotFound(copied)) continue;  // archived: a slot may be behind the storage
    MAINSTAY_RETURN_IF_ERROR(copied);
    // Mark the file done, as pg_basebackup does: a user's archive_command gets it from the primary, not again
    // from here.
    if (access(statuses.c_str(), F_OK) == 0)
      MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(absl::StrCat(statuses, file, ".done"), "", {.mode = 0600}));
  }
  Log(LogLevel::kInfo, "backup", "copied unarchived WAL from the primary",
      {{"from", engine::postgres::FormatLsn(from)}, {"to", engine::postgres::FormatLsn(to)}, {"in", dir}});
  return absl::OkStatus();
}

// Returns 0 if a server has already run on these data.
uint64_t ReplayStart(const std::string& data_dir) {
  return ParseBackupLabel(ReadFile(data_dir + "/backup_label", kMaxBackupLabelBytes).value_or("")).start_lsn;
}

}  // namespace

std::string UnarchivedWalDir(const std::string& data_dir) {
  return absl::StrCat(data_dir, "/pg_wal/", kUnarchivedWalFolder);
}

absl::Status InheritSlot(const std::string& data_dir, Primary* leader, MonoTime deadline) {
  const uint64_t start = ReplayStart(data_dir);
  if (start == 0) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryFacts facts, leader->Probe(deadline));
  const auto slot = std::max_element(facts.slots.begin(), facts.slots.end(),
                                     [](const Slot& a, const Slot& b) { return a.name < b.name; });
  if (slot == facts.slots.end() || slot->lost) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string file, leader->ReadSlot(slot->name, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> kept, leader->ListUnarchivedWal(deadline));
  const uint64_t from = slot->restart - slot->restart % facts.segment;
  const Deadline of_all = [deadline] { return deadline; };
  MAINSTAY_RETURN_IF_ERROR(
      CopyWal(leader, facts, kept, from, start - start % facts.segment, data_dir + "/pg_wal", of_all));
  MAINSTAY_RETURN_IF_ERROR(CopyWal(leader, facts, kept, Oldest(kept, from, facts.segment), from,
                                   UnarchivedWalDir(data_dir), of_all));
  return engine::postgres::PlaceSlotFile(data_dir, slot->name, file);
}

absl::StatusOr<uint64_t> KeepWal(const std::string& dir, const Slot& own, Primary* leader,
                                 Duration patience) {
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryFacts facts, leader->Probe(BootClock().Now() + patience));
  const auto slot =
      std::find_if(facts.slots.begin(), facts.slots.end(), [&](const Slot& s) { return s.name == own.name; });
  if (!facts.writable || slot == facts.slots.end())
    return absl::UnavailableError(
        "the server is not the primary, or has no replication slot for the archive");
  // A primary that was cloned itself may also hold WAL from before its slot.
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> kept,
                            leader->ListUnarchivedWal(BootClock().Now() + patience));
  const uint64_t from = Oldest(kept, slot->restart - slot->restart % facts.segment, facts.segment);
  // The standby's slot follows the primary's, which may likewise be ahead of the archive.
  const uint64_t keeps = std::max(own.restart, slot->restart), to = keeps - keeps % facts.segment;
  if (slot->lost || from >= to) {
    RemoveUnarchivedWal(dir);
    return keeps;
  }
  MAINSTAY_RETURN_IF_ERROR(
      CopyWal(leader, facts, kept, from, to, dir, [&] { return BootClock().Now() + patience; }));
  return keeps;
}

void RemoveUnarchivedWal(const std::string& dir) {
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  if (d == nullptr) return;
  while (const dirent* entry = readdir(d.get())) {
    if (engine::postgres::TimelineOfWalFile(entry->d_name)) unlinkat(dirfd(d.get()), entry->d_name, 0);
  }
  rmdir(dir.c_str());
}

}  // namespace mainstay::backup
