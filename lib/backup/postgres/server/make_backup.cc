#include "lib/backup/postgres/server/make_backup.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/file_list.h"
#include "lib/backup/postgres/next_backup.h"
#include "lib/backup/postgres/restorable_backups.h"
#include "lib/backup/postgres/retention.h"
#include "lib/backup/postgres/server/local_backup.h"
#include "lib/backup/postgres/server/sql_files.h"
#include "lib/backup/postgres/stored_backups.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::backup {
namespace {

constexpr Duration kBackupPollInterval = std::chrono::seconds(1);
constexpr int kAttempts = 3;

constexpr char kBuild[] =
    "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('server_version_num'),"
    " pg_catalog.current_setting('block_size'),"
    " (SELECT setting FROM pg_catalog.pg_settings WHERE name OPERATOR(pg_catalog.=) 'segment_size')";

constexpr char kDataBytes[] =
    "SELECT pg_catalog.sum(pg_catalog.pg_database_size(oid)) FROM pg_catalog.pg_database";

constexpr char kUpstream[] =
    "SELECT sender_host, sender_port, pg_catalog.substring(conninfo, '(?:^| )user=([^ ]+)'),"
    " conninfo OPERATOR(pg_catalog.~) 'channel_binding=require'"
    " FROM pg_catalog.pg_stat_wal_receiver WHERE sender_host IS NOT NULL";

// A relation of which one WAL summary has blocks beyond the length to which an earlier one truncates it. One that was
// created or emptied is sent whole. Names resolve in pg_catalog: the session pins search_path.
constexpr char kRegrownRelation[] = R"sql(
WITH changes AS (
  SELECT start_lsn, c.* FROM pg_available_wal_summaries(), LATERAL (
    SELECT reltablespace, reldatabase, relfilenode, min(relblocknumber) FILTER (WHERE is_limit_block) AS cut,
      max(relblocknumber) FILTER (WHERE NOT is_limit_block) AS written
    FROM pg_wal_summary_contents(tli, start_lsn, end_lsn) WHERE relforknumber = 0 GROUP BY 1, 2, 3) c
  WHERE tli = $1::int8 AND end_lsn > $2::pg_lsn AND start_lsn < $3::pg_lsn)
SELECT FROM (
  SELECT min(cut) OVER relation > 0 AND written >= min(cut) OVER (relation ORDER BY start_lsn
    ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS regrown
  FROM changes WINDOW relation AS (PARTITION BY reltablespace, reldatabase, relfilenode)) r
WHERE regrown LIMIT 1)sql";

// Before 17.12 and 18.7 the server merges WAL summaries in the order of their directory. A truncation then makes it
// forget later changes, and the increment silently lacks them.
absl::Status CheckSummaries(const ServerLogin& server, const BackupInfo& increment, uint64_t start) {
  if (increment.server_version >= (increment.server_version < 180000 ? 170012 : 180007))
    return absl::OkStatus();
  const BackupInfo& former = *increment.former;
  const auto regrown =
      PostgresPrimary(server).Sql(kRegrownRelation,
                                  {absl::StrCat(former.timeline), engine::postgres::FormatLsn(former.start),
                                   engine::postgres::FormatLsn(start)},
                                  BootClock().Now() + std::chrono::minutes(1));
  if (regrown.ok() && regrown->size() == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("before PostgreSQL 17.12 and 18.7 an increment can lose rows of a table that shrank and "
                   "grew again, and ",
                   regrown.ok() ? "one did" : "it is unknown whether one did: ", regrown.status().message()));
}

// A standby's backup writes no WAL, and an idle primary would upload what it needs only minutes later
// (idle_watch.h). Any message but the probe's ends that. If this fails, the backup just waits.
void WakeArchiver(const ServerLogin& standby) {
  const MonoTime until = BootClock().Now() + std::chrono::seconds(5);
  const auto upstream = PostgresPrimary(standby).Sql(kUpstream, {}, until);
  if (!upstream.ok() || upstream->size() == 0) return;
  PostgresPrimary primary({upstream->text(0, 0), static_cast<uint16_t>(upstream->number(0, 1)),
                           upstream->text(0, 2), standby.password_file, upstream->truth(0, 3)});
  primary.Sql("SELECT pg_catalog.pg_logical_emit_message(false, 'mainstay', 'backup')", {}, until)
      .IgnoreError();
}

class Receiver : public BaseBackupReceiver {
 public:
  // `list` receives the manifest's file list, for the next incremental backup; null: not needed.
  // `linked`: tar entries that go before those of the data directory.
  Receiver(PartWriter* writer, PartWriter* list, absl::string_view linked = {})
      : writer_(writer), list_(list), linked_(linked) {}
  absl::Status Begin(const std::string& name, const std::string& location) override {
    writer_->Begin({name, location});
    if (name == "base" && !linked_.empty()) MAINSTAY_RETURN_IF_ERROR(writer_->Data(linked_));
    if (list_ == nullptr) return absl::OkStatus();
    list_->Begin({kFileList});
    files_.emplace([this](absl::string_view piece) { return list_->Data(piece); });
    return absl::OkStatus();
  }
  absl::Status Data(absl::string_view piece) override {
    MAINSTAY_RETURN_IF_ERROR(writer_->Data(piece));
    return files_ ? files_->Write(piece) : absl::OkStatus();
  }
  absl::Status End() override {
    MAINSTAY_RETURN_IF_ERROR(writer_->End());
    if (!files_) return absl::OkStatus();
    listed_ = files_->complete();
    files_.reset();
    return list_->End();
  }
  bool listed() const { return listed_; }

 private:
  PartWriter* const writer_;
  PartWriter* const list_;
  const absl::string_view linked_;
  std::optional<FileList> files_;
  bool listed_ = false;
};

}  // namespace

void MakeBackup::Cancel() {
  canceller_.Cancel();
  store_->Interrupt();
}

uint64_t MakeBackup::DataBytes() {
  if (!data_bytes_) {
    const auto rows =
        PostgresPrimary(options_.server).Sql(kDataBytes, {}, BootClock().Now() + std::chrono::seconds(5));
    data_bytes_ = rows.ok() ? static_cast<uint64_t>(rows->number(0, 0)) : 0;
  }
  return *data_bytes_;
}

// The name of the primary's archive slot contains the archive's id, and every member has a copy of the slot.
absl::StatusOr<ArchiveInfo> MakeBackup::FindArchive() {
  const MonoTime until = BootClock().Now() + std::chrono::minutes(1);
  PostgresPrimary server(options_.server);
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Slot> slots, server.Slots(until));
    std::string newest = options_.archive;
    for (const Slot& slot : slots)
      if (!slot.lost && options_.archive.empty())
        newest = std::max(newest, slot.name.substr(sizeof kArchiveSlotPrefix - 1));
    if (!newest.empty()) {
      absl::StatusOr<ArchiveInfo> info = ReadArchiveInfo(store_, options_.cluster, newest, until);
      if (!absl::IsNotFound(info.status())) return info;
    }
    const absl::Status slept = canceller_.Sleep(kBackupPollInterval, until);
    if (absl::IsCancelled(slept)) return slept;
    if (!slept.ok() || BootClock().Now() + kBackupPollInterval >= until) {
      return absl::FailedPreconditionError(
          "nothing archives the WAL of this cluster, and without it a base backup cannot be restored; set "
          "backup.url in the configuration of the agents, and look at `mainstay status`. A cluster that "
          "follows a source makes no backups");
    }
  }
}

absl::Status MakeBackup::CheckArchive(const ArchiveInfo& archive) {
  if (!options_.archive.empty()) return absl::OkStatus();  // the agent that named the archive checks
  const auto slots = PostgresPrimary(options_.server).Slots(BootClock().Now() + std::chrono::seconds(5));
  if (!slots.ok()) return absl::OkStatus();  // the server may come back
  for (const Slot& slot : *slots) {
    const std::string id = slot.name.substr(sizeof kArchiveSlotPrefix - 1);
    if (!slot.lost && id > archive.id)
      return absl::AbortedError(
          absl::StrCat("the archive ", archive.id, " ended meanwhile; WAL now goes to ", id));
  }
  return absl::OkStatus();
}

// A backup of a busy database needs thousands of segments, so each poll resumes where the last one ended.
absl::Status MakeBackup::AwaitWal(const ArchiveInfo& archive, const BackupInfo& backup,
                                  const ProgressCallback& tell) {
  const MonoTime until = BootClock().Now() + options_.wal_patience;
  const std::string waits =
      absl::StrCat("waiting for the WAL up to ", engine::postgres::FormatLsn(backup.end));
  BackupProgress progress{waits, backup.bytes(), backup.stored_bytes()};
  uint64_t have = backup.start;
  for (uint32_t timeline = backup.timeline;;) {
    MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::Read(store_, archive, have, backup.timeline, until));
    MAINSTAY_ASSIGN_OR_RETURN(const bool abandoned, IsAbandoned(backup, &wal));
    if (abandoned) return absl::AbortedError("a failover lost the end of this backup's WAL");
    if (const uint32_t newest = wal.Newest(backup.timeline); newest != timeline) {  // a switch: start over
      timeline = newest;
      have = backup.start;
      continue;
    }
    MAINSTAY_ASSIGN_OR_RETURN(const WalChain chain, wal.From(have, backup.timeline, 0));
    if (chain.end >= backup.end && timeline >= backup.end_timeline) return absl::OkStatus();
    have = std::max(have, chain.end - chain.end % archive.segment);
    MAINSTAY_RETURN_IF_ERROR(CheckArchive(archive));
    // A standby's backup begins at its last restartpoint, which may lie before a gap.
    progress.doing =
        chain.missing.empty() || !backup.from_standby
            ? waits
            : absl::StrCat(waits, "; if ", chain.missing, " stays missing, back up on the primary");
    tell(progress);
    const absl::Status slept = canceller_.Sleep(kBackupPollInterval, until);
    if (absl::IsCancelled(slept)) return slept;
    if (!slept.ok() || BootClock().Now() + kBackupPollInterval >= until) {
      return absl::FailedPreconditionError(
          absl::StrCat("the WAL of this backup was not archived in time: the archive ends at ",
                       engine::postgres::FormatLsn(chain.end), ", and ",
                       engine::postgres::FormatLsn(backup.end), " is needed; look at the primary's log"));
    }
  }
}

absl::StatusOr<BackupInfo> MakeBackup::Run(const ProgressCallback& tell) {
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<BackupInfo> made = Try(tell);
    if (!absl::IsAborted(made.status()) || attempt == kAttempts) return made;
    tell({absl::StrCat("starting over because ", made.status().message()), 0, 0});
  }
}

absl::StatusOr<BackupInfo> MakeBackup::Begin(const ArchiveInfo& archive) {
  const MonoTime until = BootClock().Now() + std::chrono::seconds(30);
  MAINSTAY_ASSIGN_OR_RETURN(const engine::postgres::Rows rows,
                            PostgresPrimary(options_.server).Sql(kBuild, {}, until));
  const ServerBuild server{static_cast<int>(rows.number(0, 1)), static_cast<uint64_t>(rows.number(0, 2)),
                           static_cast<uint64_t>(rows.number(0, 3))};
  BackupInfo info;
  info.archive = archive.id;
  info.from_standby = rows.truth(0, 0);
  info.server_version = server.version;
  info.keys = KeyFingerprints(options_.parts.recipients);
  std::vector<BackupInfo> complete;
  if (options_.full_interval != Duration::zero() &&
      engine::postgres::HasIncrementalBackups(server.version / 10000)) {
    MAINSTAY_ASSIGN_OR_RETURN(complete,
                              ReadBackups(store_, archive.Folder(), BootClock().Now() + kPartPatience));
  }
  // Ids are in order only by the second, and an increment must come after the backup that it builds on.
  if (const int64_t now_ms = UnixMillis();
      !complete.empty() && complete.back().started_ms / 1000 == now_ms / 1000)
    std::this_thread::sleep_for(std::chrono::milliseconds(1000 - now_ms % 1000));
  info.started_ms = UnixMillis();
  info.id = NewId(info.started_ms);
  const NextBackup next =
      PlanNextBackup(complete, server, info.started_ms, options_.full_interval, info.keys);
  why_full_ = next.why_full;
  if (next.builds_on == nullptr) return info;
  absl::Status usable = CheckChain(store_, archive, *next.builds_on, BootClock().Now() + kPartPatience);
  if (usable.ok())
    usable = CheckNoNewerChain(store_, archive, *next.builds_on, info.id, BootClock().Now() + kPartPatience);
  if (absl::IsDataLoss(usable) || absl::IsAborted(usable)) {
    why_full_ = std::string(usable.message());
    return info;
  }
  MAINSTAY_RETURN_IF_ERROR(usable);
  info.builds_on = next.builds_on->id;
  info.former = std::make_shared<const BackupInfo>(*next.builds_on);
  info.block_bytes = static_cast<uint32_t>(server.block_bytes);
  return info;
}

absl::Status MakeBackup::Receive(const ArchiveInfo& archive, BackupInfo* info, const ProgressCallback& tell,
                                 bool* begun) {
  const std::string folder = info->Folder(archive);
  const uint64_t expected = info->former == nullptr ? DataBytes() : 0;
  PartWriter::Options data_parts = options_.parts;
  data_parts.parallel = true;
  PartWriter writer(store_, folder, PartName, data_parts, [&](BackupProgress now) {
    now.of = expected;
    tell(now);
  });
  const ProgressCallback quiet = [](const BackupProgress&) {};
  PartWriter manifest_writer(store_, folder, PartName, options_.parts, quiet);
  PartWriter list(store_, folder, PartName, {}, quiet);
  const bool others_follow = engine::postgres::HasIncrementalBackups(info->server_version / 10000);
  MAINSTAY_ASSIGN_OR_RETURN(const LinkedFiles linked, CollectLinkedFiles(options_.server));
  Receiver data(&writer, nullptr, linked.tar), manifest(&manifest_writer, others_follow ? &list : nullptr);
  BaseBackupRequest request{.max_rate = options_.max_rate};
  if (info->former != nullptr) {
    request.timeline = info->former->timeline;
    request.file_list = [&](const Sink& sink) {
      return ReadFileList(store_, info->former->Folder(archive), info->former->file_list, sink);
    };
    request.on_start = [&](uint64_t start) { return CheckSummaries(options_.server, *info, start); };
  }
  LocalBackup local(&canceller_);
  const absl::StatusOr<BaseBackupEnds> ran =
      info->former == nullptr && local.Open(options_.server, info->server_version / 10000)
          ? local.Run(options_.max_rate, &data, &manifest)
          : BaseBackup(&canceller_).Run(options_.server, request, &data, &manifest);
  *begun = !writer.streams().empty();
  if (!ran.ok()) return ran.status();
  MAINSTAY_RETURN_IF_ERROR(CheckStillLinked(linked));
  info->left_out = linked.left_out;
  info->ended_ms = UnixMillis();
  info->start = ran->start;
  info->end = ran->end;
  info->timeline = ran->start_timeline;
  info->end_timeline = ran->end_timeline;
  info->server_version = ran->server_version;
  info->streams = writer.streams();
  for (const BackupStream& stream : manifest_writer.streams()) info->streams.push_back(stream);
  for (BackupStream& stream : info->streams)
    if (const auto size = ran->data_bytes.find(stream.name); size != ran->data_bytes.end())
      stream.data_bytes = size->second;
  if (ran->end_timeline == ran->start_timeline) {
    if (manifest.listed()) info->file_list = list.streams().front();
  } else if (info->former != nullptr) {
    return absl::AbortedError("the timeline changed meanwhile");
  }
  return absl::OkStatus();
}

// Writes done.json, after checking that all parts and all backups that this one builds on still exist.
absl::Status MakeBackup::Complete(const ArchiveInfo& archive, const BackupInfo& info) {
  const std::string folder = info.Folder(archive);
  MAINSTAY_RETURN_IF_ERROR(CheckParts(store_, folder, PartName, info.streams));
  if (info.file_list.parts > 0)
    MAINSTAY_RETURN_IF_ERROR(CheckParts(store_, folder, PartName, {info.file_list}));
  for (const BackupInfo* b = info.former.get(); b != nullptr; b = b->former.get()) {
    const absl::Status there =
        store::GetText(store_, b->Folder(archive) + "done.json", kMaxInfo, BootClock().Now() + kPartPatience)
            .status();
    if (absl::IsNotFound(there))
      return absl::AbortedError(
          absl::StrCat("the backup ", b->id, ", which it needs, was deleted meanwhile"));
    MAINSTAY_RETURN_IF_ERROR(there);
  }
  if (info.former != nullptr) {  // again, since a full backup shows only once it has stored a part
    MAINSTAY_RETURN_IF_ERROR(
        CheckNoNewerChain(store_, archive, *info.former, info.id, BootClock().Now() + kPartPatience));
  }
  return store_->PutNew(folder + "done.json", store::Content::OfText(ToJson(info)),
                        BootClock().Now() + kPartPatience);
}

absl::Status MakeBackup::Finish(const ArchiveInfo& archive, const BackupInfo& info,
                                const ProgressCallback& tell) {
  if (info.from_standby) WakeArchiver(options_.server);
  MAINSTAY_RETURN_IF_ERROR(AwaitWal(archive, info, tell));
  return Complete(archive, info);
}

absl::StatusOr<BackupInfo> MakeBackup::Try(const ProgressCallback& tell) {
  MAINSTAY_ASSIGN_OR_RETURN(const ArchiveInfo archive, FindArchive());
  MAINSTAY_ASSIGN_OR_RETURN(BackupInfo info, Begin(archive));
  const std::string folder = absl::StrCat(archive.Folder(), "base/", info.id, "/");
  bool begun = false;
  absl::Status received = Receive(archive, &info, tell, &begun);
  if (!received.ok() && !begun && info.former != nullptr && !canceller_.cancelled() &&
      !absl::IsUnavailable(received)) {
    why_full_ = std::string(received.message());
    info.builds_on.clear();
    info.former.reset();
    received = Receive(archive, &info, tell, &begun);
  }
  if (!received.ok() && begun) DeleteFailedBackup(store_, folder);
  if (!received.ok() && info.from_standby && !canceller_.cancelled()) {
    const auto standby =
        PostgresPrimary(options_.server).InRecovery(BootClock().Now() + std::chrono::seconds(5));
    if (standby.ok() && !*standby) return absl::AbortedError("this member became the primary meanwhile");
  }
  MAINSTAY_RETURN_IF_ERROR(received);
  const absl::Status finished = Finish(archive, info, tell);
  if (finished.ok()) return info;
  // After these errors done.json may have been written, or may still arrive, so keep the parts.
  if (!absl::IsUnavailable(finished) && !absl::IsDeadlineExceeded(finished))
    DeleteFailedBackup(store_, folder);
  return finished;
}

}  // namespace mainstay::backup
