#include "agent/sidecar/wal_archive.h"

#include <sys/stat.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/sidecar/background_thread.h"
#include "lib/backup/postgres/postgres_primary.h"
#include "lib/backup/unarchived_wal.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/text/conninfo.h"
#include "lib/engine/postgres/text/names.h"
#include "lib/engine/postgres/text/slot_plan.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {
namespace {

constexpr Duration kLeaderCheckInterval = std::chrono::seconds(1);  // whether this member is primary
constexpr Duration kKeepWalInterval = std::chrono::seconds(5);
constexpr Duration kKeepPatience = std::chrono::seconds(30);  // timeout of one request to the primary

// A write that one upload just missed must be stored within `lag`, so the next upload has to end by then.
Duration UploadInterval(Duration lag, Duration last_took) {
  return lag - std::clamp(2 * last_took, lag / 5, lag / 2);
}

backup::WalArchiver::Options ArchiverOptions(const Config& config) {
  const std::string& data = config.postgresql.data_dir;
  return {.cluster = config.cluster,
          .wal_dir = data + "/pg_wal",
          .spool_dir = DirName(data),
          .kept_dir = backup::UnarchivedWalDir(data),
          .recipients = backup::ParseRecipients(config.backup.recipients).value(),  // checked with the rest
          .idle_interval = config.backup.idle_interval};
}

backup::ServerLogin Login(const PostgresqlConfig& p) {
  return {.host = p.socket_dir, .port = p.port, .user = p.superuser, .password_file = p.password_file};
}

// The login to the primary's database; nullopt if no other member is known to be primary.
std::optional<backup::ServerLogin> PrimaryLogin(const PostgresqlConfig& p, const rpc::StatusView& view) {
  for (const rpc::MemberView& member : view.members) {
    if (member.name != view.leader || member.name == view.member) continue;
    const auto at = engine::postgres::ParseDatabaseAddress(member.db_address);
    if (at.ok())
      return backup::ServerLogin{
          .host = at->host, .port = at->port, .user = p.replication_role, .password_file = p.password_file};
  }
  return std::nullopt;
}

// This standby's copy of the archive's slot.
struct SlotCopy {
  backup::Slot slot;
  ino_t folder = 0;  // inode; it changes if the slot is recreated in new data
};
std::optional<SlotCopy> FindSlotCopy(const std::string& data_dir) {
  std::optional<SlotCopy> out;
  for (const engine::postgres::SlotFile& slot : engine::postgres::SlotsOnDisk(data_dir)) {
    struct stat st {};
    if (!absl::StartsWith(slot.name, engine::postgres::kArchiveSlotPrefix) || slot.restart == 0 ||
        (out && slot.name < out->slot.name) ||
        stat(absl::StrCat(data_dir, "/pg_replslot/", slot.name).c_str(), &st) != 0)
      continue;
    out = SlotCopy{{slot.name, slot.restart, false}, st.st_ino};
  }
  return out;
}

}  // namespace

struct WalArchive::Shared : BackgroundThread {
  Shared(const Config& config, StatusSource l)
      : lag(config.backup.lag),
        options{.url = config.backup.url,
                .credentials_dir = config.backup.credentials,
                .ca_file = config.backup.ca},
        archiver_options(ArchiverOptions(config)),
        postgresql(config.postgresql),
        look(std::move(l)),
        primary(Login(config.postgresql)) {}

  void Run() override;
  void Interrupt() override {
    primary.Cancel();
    const std::lock_guard<std::mutex> lock(mutex);
    if (store != nullptr) store->Interrupt();
    if (leader != nullptr) leader->Cancel();
  }
  void RunOnce();
  void KeepUnarchivedWal(const rpc::StatusView& view);

  const Duration lag;
  const store::StoreOptions options;
  const backup::WalArchiver::Options archiver_options;
  const PostgresqlConfig postgresql;
  const StatusSource look;
  backup::PostgresPrimary primary;
  // Used only by the background thread, on a standby.
  bool was_standby = false;
  MonoTime next_keep_check;
  struct RetainedWal {
    std::string slot;
    ino_t folder = 0;
    election::Epoch epoch = 0;
    uint64_t until = 0;  // all earlier WAL is kept here or archived
  };
  std::optional<RetainedWal> kept;

  std::mutex mutex;  // guards what follows
  std::unique_ptr<store::ObjectStore> store;
  std::unique_ptr<backup::WalArchiver> archiver;
  std::unique_ptr<backup::PostgresPrimary> leader;  // while WAL is copied from it
  backup::ArchiveStatus unopened;                   // the status while there is no archiver
};

void WalArchive::Shared::RunOnce() {
  static LogLimiter limiter(std::chrono::minutes(1));
  absl::Status status;
  if (archiver == nullptr) {
    absl::StatusOr<std::unique_ptr<store::ObjectStore>> opened = store::OpenObjectStore(options);
    status = opened.status();
    const std::lock_guard<std::mutex> lock(mutex);
    if (stopping) return;
    if (unopened.failing_ms == 0) unopened.failing_ms = UnixMillis();
    unopened.problem = std::string(status.message());
    if (opened.ok()) {
      store = *std::move(opened);
      archiver = std::make_unique<backup::WalArchiver>(archiver_options, &primary, store.get());
    }
  }
  if (archiver != nullptr) {
    if (std::exchange(was_standby, false)) archiver->WasStandby();
    status = archiver->Step();
  }
  if (status.ok() || absl::IsCancelled(status)) return;
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held)) {
    Log(mainstay::LogLevel::kError, "backup",
        "WAL could not be archived: the database keeps it and the agent will retry", {{"error", status}});
  }
}

// Copies unarchived WAL once per primary, and again whenever the local copy of the slot is recreated. From
// then on the slot retains WAL.
void WalArchive::Shared::KeepUnarchivedWal(const rpc::StatusView& view) {
  if (BootClock().Now() < next_keep_check) return;
  next_keep_check = BootClock().Now() + kKeepWalInterval;
  const std::optional<SlotCopy> copy = FindSlotCopy(postgresql.data_dir);
  if (!copy) return;
  const std::string& dir = archiver_options.kept_dir;
  if (kept && kept->slot == copy->slot.name && kept->folder == copy->folder && kept->epoch == view.epoch) {
    // The slot has advanced past the copied WAL, so that WAL is archived.
    if (copy->slot.restart > kept->until) backup::RemoveUnarchivedWal(dir);
    return;
  }
  const std::optional<backup::ServerLogin> login = PrimaryLogin(postgresql, view);
  if (!login) return;
  {
    const std::lock_guard<std::mutex> lock(mutex);
    if (stopping) return;
    leader = std::make_unique<backup::PostgresPrimary>(*login);
  }
  const absl::StatusOr<uint64_t> until = backup::KeepWal(dir, copy->slot, leader.get(), kKeepPatience);
  {
    const std::lock_guard<std::mutex> lock(mutex);
    leader.reset();
  }
  if (until.ok()) kept = RetainedWal{copy->slot.name, copy->folder, view.epoch, *until};
  static LogLimiter limiter(std::chrono::minutes(10));
  if (uint64_t held = 0;
      absl::IsResourceExhausted(until.status()) && limiter.Allow(BootClock().Now(), &held)) {
    Log(mainstay::LogLevel::kWarn, "backup",
        "no room to keep unarchived WAL: if this member becomes primary now, the archive gets a gap; enlarge "
        "the volume or repair the storage",
        {{"error", until.status()}});
  }
}

void WalArchive::Shared::Run() {
  MonoTime next;
  const Duration poll_interval = std::min(lag, kLeaderCheckInterval);
  for (Duration pause = poll_interval; Pause(pause);) {
    const auto view = look();
    if (!view->database.writable) {
      next = MonoTime();
      pause = poll_interval;
      // pg_rewind may be running, and it fails if files appear or vanish.
      if (view->database.streaming_from.empty()) continue;
      was_standby = true;
      KeepUnarchivedWal(*view);
      continue;
    }
    if (const MonoTime began = BootClock().Now(); began >= next) {
      RunOnce();
      next = began + UploadInterval(lag, BootClock().Now() - began);
    }
    pause = std::clamp(next - BootClock().Now(), Duration::zero(), poll_interval);
  }
}

WalArchive::WalArchive(const Config& config, StatusSource look)
    : shared_(std::make_shared<Shared>(config, std::move(look))) {}
WalArchive::~WalArchive() { Stop(std::chrono::seconds(1)); }

void WalArchive::Start() { BackgroundThread::Start(shared_, "wal-archive"); }
bool WalArchive::Stop(Duration patience) { return shared_->Stop(patience); }

backup::ArchiveStatus WalArchive::status() const {
  if (!shared_->look()->database.writable) return {};
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->archiver == nullptr ? shared_->unopened : shared_->archiver->status();
}

}  // namespace mainstay::agent
