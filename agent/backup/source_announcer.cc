#include "agent/backup/source_announcer.h"

#include <algorithm>
#include <string>

#include "absl/strings/strip.h"
#include "agent/backup/wal_archive.h"
#include "lib/backup/postgres/site_notes.h"
#include "lib/base/backoff.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/sql/names.h"

namespace mainstay::agent {
namespace {

using engine::postgres::ArchiveDuty;
using engine::postgres::SiteNote;

constexpr Duration kRenewNote = std::chrono::seconds(20);
constexpr Duration kNotePatience = std::chrono::seconds(8);

// The name of the archiver's slot has its id.
std::string ArchiveOfPrimary(const std::string& data_dir) {
  std::string out;
  for (const engine::postgres::SlotFile& slot : engine::postgres::SlotsOnDisk(data_dir)) {
    absl::string_view id = slot.name;
    if (absl::ConsumePrefix(&id, engine::postgres::kArchiveSlotPrefix)) out = std::max(out, std::string(id));
  }
  return out;
}

}  // namespace

void SourceAnnouncer::Configure(const Config& config) {
  const std::lock_guard<std::mutex> lock(mutex_);
  next_config_ = config;
}

void SourceAnnouncer::Set(const ArchiveDuty& duty) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (duty.note && !(duty_.note && duty_.note->SaysTheSame(*duty.note))) Wake();
  duty_ = duty;
}

void SourceAnnouncer::Soon() {
  const std::lock_guard<std::mutex> lock(mutex_);
  due_ = true;
  Wake();
}

engine::postgres::Announcement SourceAnnouncer::Last() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return last_;
}

void SourceAnnouncer::Interrupt() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (store_ != nullptr) store_->Interrupt();
}

absl::Status SourceAnnouncer::Announce(const ArchiveDuty& duty, const SiteNote& note) {
  if (store_ == nullptr) {
    const BackupConfig& b = config_.backup;
    MAINSTAY_ASSIGN_OR_RETURN(auto opened, store::OpenObjectStore({b.url, b.credentials, b.ca}));
    const std::lock_guard<std::mutex> lock(mutex_);
    store_ = std::move(opened);
  }
  if (duty.store_until != 0) {
    backup::WalArchiver::Options options = ArchiverOptions(config_);
    options.idle_interval = Duration::zero();
    MAINSTAY_RETURN_IF_ERROR(
        backup::StoreLastWal(store_.get(), options, duty.system_id, duty.store_until, duty.writable_ms));
  }
  return backup::SiteNotes(store_.get(), config_.cluster, duty.system_id)
      .Store(note, BootClock().Now() + kNotePatience);
}

void SourceAnnouncer::Run() {
  Backoff backoff(std::chrono::seconds(1), std::chrono::seconds(10));
  std::optional<SiteNote> tried;
  MonoTime next;
  while (Pause(std::chrono::seconds(1))) {
    const MonoTime began = BootClock().Now();
    std::unique_lock<std::mutex> lock(mutex_);
    if (next_config_) {
      config_ = *std::exchange(next_config_, std::nullopt);
      store_.reset();
      due_ = true;
    }
    const ArchiveDuty duty = duty_;
    const bool due = std::exchange(due_, false) || began >= next;
    if (!duty.note || config_.backup.url.empty()) {
      last_.status = absl::OkStatus();
      tried.reset();
      continue;
    }
    lock.unlock();
    SiteNote note = *duty.note;
    note.unix_ms = UnixMillis();
    if (note.open) note.archive = ArchiveOfPrimary(config_.postgresql.data_dir);
    if (!due && tried && tried->SaysTheSame(note)) continue;
    tried = note;
    const absl::Status status = Announce(duty, note);
    if (status.ok()) backoff.Reset();
    // A primary renews its note only in case a former holder's came late, or the storage has lost it.
    next = BootClock().Now() + (!status.ok() ? backoff.NextDelay()
                                : note.open  ? 15 * kRenewNote
                                             : kRenewNote);
    lock.lock();
    last_ = {began, status, status.ok() ? note.site : last_.site};
  }
}

}  // namespace mainstay::agent
