#include "agent/backup/source_archive.h"

#include <unistd.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/backup/source_copy.h"
#include "lib/backup/postgres/site_notes.h"
#include "lib/backup/postgres/wal_feed.h"
#include "lib/base/backoff.h"
#include "lib/base/result.h"

namespace mainstay::agent {
namespace {

using engine::postgres::ArchiveDuty;
using engine::postgres::ArchiveSight;
using engine::postgres::WalFit;
using std::chrono::seconds;

constexpr Duration kFeedInterval = seconds(2), kWatchInterval = seconds(5);
constexpr Duration kReplayInterval = std::chrono::milliseconds(100);  // while WAL waits for the replay
constexpr Duration kListBacklogAgain = seconds(30);
constexpr Duration kReadNotePatience = seconds(8), kPlanCopyPatience = std::chrono::minutes(2);
constexpr Duration kSightOutdated = std::chrono::minutes(4);  // longer than any of a round's steps may take
constexpr uint64_t kAheadOfReplay = uint64_t{256} << 20;

}  // namespace

struct FollowedArchive::Reader : BackgroundThread {
  explicit Reader(const Config& config)
      : source(config.source.storage),
        cluster(source.cluster.substr(0, source.cluster.find('/'))),
        data_dir(config.postgresql.data_dir) {}

  void Run() override;
  void Interrupt() override {
    const std::lock_guard<std::mutex> lock(mutex);
    if (store != nullptr) store->Interrupt();
  }
  absl::Status Open(const ArchiveDuty& now);
  absl::Status Guard(absl::FunctionRef<absl::Status()> change);
  absl::Status Round(const ArchiveDuty& now, bool look);
  absl::Status Look(const ArchiveDuty& now);
  void Publish();

  const engine::postgres::SourceStorage source;
  const std::string cluster, data_dir;

  // Used only by the background thread.
  std::string system_id;  // of `notes` and `feed`
  std::optional<backup::SiteNotes> notes;
  std::optional<backup::WalFeed> feed;
  uint64_t round_holds = 0, round_forgets = 0;  // the counters when the round began
  ArchiveSight seen;
  absl::Status trouble;  // of the last attempt to copy WAL
  Backoff planning{kFeedInterval, seconds(30)};

  std::mutex changing;       // held while pg_wal is changed; before `mutex`
  mutable std::mutex mutex;  // guards what follows
  std::unique_ptr<store::ObjectStore> store;
  ArchiveDuty duty;
  bool held = false, due = false;
  uint64_t holds = 0, forgets = 0;
  ArchiveSight sight;
  MonoTime published_at;
};

absl::Status FollowedArchive::Reader::Guard(absl::FunctionRef<absl::Status()> change) {
  const std::lock_guard<std::mutex> changes(changing);
  {
    const std::lock_guard<std::mutex> lock(mutex);
    if (held || !duty.feeds || holds != round_holds || forgets != round_forgets)
      return absl::CancelledError("the engine works on the data");
  }
  return change();
}

absl::Status FollowedArchive::Reader::Open(const ArchiveDuty& now) {
  if (store == nullptr) {
    MAINSTAY_ASSIGN_OR_RETURN(auto opened, OpenSourceStorage(source));
    const std::lock_guard<std::mutex> lock(mutex);
    store = std::move(opened);
  }
  if (!notes) notes.emplace(store.get(), cluster, now.system_id);
  if (!feed && now.feeds) {
    feed.emplace(store.get(), backup::WalFeed::Options{cluster, now.system_id, data_dir + "/pg_wal",
                                                       [this](auto change) { return Guard(change); }});
  }
  return absl::OkStatus();
}

void FollowedArchive::Reader::Publish() {
  seen.wal = feed ? feed->fit() : WalFit{};
  const bool is_verdict = absl::IsDataLoss(trouble) && seen.wal.kind == WalFit::Kind::kGap;
  if (!trouble.ok() && !is_verdict) {
    seen.wal.kind = WalFit::Kind::kWaits;
    seen.wal.why = std::string(InTermsOfSource(trouble).message());
  }
  const std::lock_guard<std::mutex> lock(mutex);
  if (forgets != round_forgets) return;
  sight = seen;
  published_at = BootClock().Now();
}

absl::Status FollowedArchive::Reader::Look(const ArchiveDuty& now) {
  const WalFit before = feed->fit();
  MAINSTAY_RETURN_IF_ERROR(feed->Look(now.replayed));
  const WalFit& fit = feed->fit();
  // The first look cannot tell a quiet archive. After a storage outage, the news may be old.
  if (trouble.ok() && fit.end > before.end) seen.grew_at = BootClock().Now();
  const bool stuck = fit.kind == WalFit::Kind::kGap || fit.kind == WalFit::Kind::kForked;
  if (!stuck || fit.why != before.why) planning.Reset();
  if (!stuck) seen.copy = absl::UnavailableError("the base backups have not been listed yet");
  // A site that follows makes no backups, and its archive stays as it is.
  const bool of_follower = seen.note && !seen.note->open && fit.kind == WalFit::Kind::kForked;
  if (stuck && !of_follower && planning.Due(BootClock().Now())) {
    seen.copy = PlanSourceCopy(store.get(), cluster, fit, BootClock().Now() + kPlanCopyPatience).status();
    planning.Failed(BootClock().Now());
  }
  return absl::OkStatus();
}

// The note comes first: a token is stored after the WAL that it speaks of.
absl::Status FollowedArchive::Reader::Round(const ArchiveDuty& now, bool look) {
  const MonoTime began = BootClock().Now();
  if (look) {
    seen.noted = Open(now);
    const absl::StatusOr<std::optional<backup::SiteNote>> note =
        seen.noted.ok() ? notes->Newest(began + kReadNotePatience) : seen.noted;
    seen.noted = note.status();
    if (note.ok()) seen.note = *note;
    absl::Status looked = absl::IsDataLoss(seen.noted) ? absl::OkStatus() : seen.noted;
    if (looked.ok() && feed) looked = Look(now);
    if (absl::IsAborted(looked) || absl::IsCancelled(looked)) return looked;
    // Trouble with a piece ends only when that has been copied.
    if (!looked.ok() || !feed || !feed->has_backlog()) trouble = looked;
    if (trouble.ok() || !looked.ok()) seen.asked_at = began;
    Publish();
    MAINSTAY_RETURN_IF_ERROR(looked);
  }
  if (!feed) return absl::OkStatus();
  const absl::StatusOr<bool> fed = feed->Feed(now.replayed + kAheadOfReplay);
  if (absl::IsAborted(fed.status()) || absl::IsCancelled(fed.status())) return fed.status();
  trouble = fed.status();
  if (look) seen.asked_at = began;
  Publish();
  if (fed.value_or(false) && feed->has_backlog()) Wake();
  return trouble;
}

void FollowedArchive::Reader::Run() {
  Backoff backoff(kFeedInterval, seconds(10));
  MonoTime next_look;
  for (Duration pause = kWatchInterval; Pause(pause);) {
    std::unique_lock<std::mutex> lock(mutex);
    const ArchiveDuty now = duty;
    pause = kWatchInterval;
    if (now.system_id.empty() || (held && now.feeds)) continue;
    const bool forgotten = std::exchange(round_forgets, forgets) != forgets;
    bool look = std::exchange(due, false) || BootClock().Now() >= next_look;
    round_holds = holds;
    lock.unlock();
    if (std::exchange(system_id, now.system_id) != now.system_id) {
      notes.reset();
      seen = {};
    }
    if (forgotten || !now.feeds || !notes) feed.reset();
    look = look || !feed || !feed->has_backlog();
    if (look) next_look = BootClock().Now() + kListBacklogAgain;
    const absl::Status status = Round(now, look);
    if (status.ok()) backoff.Reset();
    if (absl::IsAborted(status) || absl::IsCancelled(status)) {
      pause = kReplayInterval;
      next_look = MonoTime();
    } else if (!status.ok()) {
      pause = backoff.NextDelay();
      if (!absl::IsFailedPrecondition(status) && !absl::IsPermissionDenied(status)) continue;
      // The file of the private key may have been corrected.
      notes.reset();
      feed.reset();
      lock.lock();
      store.reset();
    } else if (feed) {
      pause = feed->has_backlog() ? kReplayInterval : kFeedInterval;
    }
  }
}

FollowedArchive::FollowedArchive(const Config& config)
    : reader_(std::make_shared<Reader>(config)), announcer_(std::make_shared<SourceAnnouncer>(config)) {
  const engine::postgres::SourceStorage& source = reader_->source;
  const auto storage = store::OpenObjectStore({source.url, source.credentials, ""});  // checked with the rest
  description_ = absl::StrCat(reader_->cluster, " (archive in ",
                              storage.ok() ? (*storage)->Describe() : "source.url", ")");
  BackgroundThread::Start(reader_, "source-archive");
  BackgroundThread::Start(announcer_, "source-note");
}

FollowedArchive::~FollowedArchive() {
  Hold();
  reader_->Stop(seconds(1));
  announcer_->Stop(seconds(1));
}

absl::Status FollowedArchive::Copy(const CopyRequest& request) {
  return CopySourceArchive(reader_->source, reader_->data_dir, request);
}

void FollowedArchive::Set(const ArchiveDuty& duty) {
  ArchiveDuty own = duty;
  if (const ArchiveSight sight = Last(); own.note && duty.feeds && sight.wal.kind == WalFit::Kind::kFollows) {
    own.note->archive = sight.wal.archive;
    own.note->behind = sight.wal.end - std::min(sight.wal.end, duty.replayed);
  }
  announcer_->Set(own);
  const std::lock_guard<std::mutex> lock(reader_->mutex);
  const ArchiveDuty before = std::exchange(reader_->duty, duty);
  const bool resumes = std::exchange(reader_->held, false) && duty.feeds;
  if (resumes || before.feeds != duty.feeds || before.system_id != duty.system_id) reader_->Wake();
}

void FollowedArchive::Hold() {
  bool fed = false;
  {
    const std::lock_guard<std::mutex> lock(reader_->mutex);
    reader_->held = true;
    ++reader_->holds;
    fed = reader_->duty.feeds;
  }
  const std::lock_guard<std::mutex> changes(reader_->changing);
  // If it stays, it only takes room until the next segment is written.
  if (fed) unlink(absl::StrCat(reader_->data_dir, "/pg_wal", backup::kFeedTemporary).c_str());
}

void FollowedArchive::Forget() {
  const std::lock_guard<std::mutex> lock(reader_->mutex);
  ++reader_->forgets;
  reader_->sight.wal = {};
}

void FollowedArchive::Soon() {
  announcer_->Soon();
  const std::lock_guard<std::mutex> lock(reader_->mutex);
  reader_->due = true;
  reader_->Wake();
}

ArchiveSight FollowedArchive::Last() const {
  const std::lock_guard<std::mutex> lock(reader_->mutex);
  if (!reader_->published_at.is_past() && BootClock().Now() < reader_->published_at + kSightOutdated)
    return reader_->sight;
  return {.noted = absl::UnavailableError("the storage has not answered yet"), .note = reader_->sight.note};
}

}  // namespace mainstay::agent
