#include "lib/engine/postgres/upgrade/background.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/backoff.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/postmaster.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/upgrade/installer.h"
#include "lib/engine/postgres/upgrade/repair.h"
#include "lib/engine/postgres/upgrade/tools.h"
#include "lib/engine/postgres/wal/controldata.h"

namespace mainstay::engine::postgres {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

constexpr Duration kRehearsalTimeout = hours(2);
constexpr int kRehearsalAttempts = 3;
constexpr Duration kAdmittedAfterRehearsal = seconds(10);  // several probes
// Beside the database, in its memory limit.
constexpr char kRehearsalSettings[] =
    "shared_buffers = 32MB\nhuge_pages = off\nfsync = off\nfull_page_writes = off\n"
    "checkpoint_timeout = 30s\n";
constexpr size_t kMaxRehearsalOutput = 256 << 10;
constexpr Duration kLongestUpgrade = hours(5);  // the election waits longer

// One attempt, in <data>.mainstay.rehearsal.
class RehearsalRun {
 public:
  RehearsalRun(const Options& options, shim::Client* shim, const Canceller& stop,
               std::vector<election::Member> members)
      : options_(options),
        data_(options.data_dir, options.member),
        shim_(shim),
        stop_(stop),
        members_(std::move(members)) {}

  absl::Status Run(const AdmitRole& admit, const std::vector<std::string>& refused) {
    shim_->ClearCancel();
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_->GetState(BootClock().Now() + seconds(5)));
    MAINSTAY_ASSIGN_OR_RETURN(from_, data_.Major());
    to_ = state.next_major;
    if (from_ != state.previous_major) {
      return absl::FailedPreconditionError(absl::StrCat(
          "The data have PostgreSQL ", from_,
          ", and this member lacks either its programs or those of a later "
          "version. Set image.tag and upgrade.from, or the shim's --bin-dir and --previous-bin-dir."));
    }
    MAINSTAY_RETURN_IF_ERROR(CheckKnownMajor(to_, "The new programs"));
    MAINSTAY_RETURN_IF_ERROR(RemovePath(dir_, deadline_));
    const LocalServer live{options_, options_.socket_dir, options_.port, from_};
    MAINSTAY_ASSIGN_OR_RETURN(survey_, SurveyForUpgrade(live, to_, stop_, deadline_));
    for (const std::string& setting : refused)
      survey_.notes.push_back(
          absl::StrCat(setting, ". It was not rehearsed, and takes effect if version ", to_, " accepts it."));
    if (!survey_.problems.empty()) return absl::OkStatus();
    MAINSTAY_RETURN_IF_ERROR(CheckRoom(RoomForUpgrade(survey_.sizes, data_.path())));
    if (!Exists(data_.Upgraded())) MAINSTAY_RETURN_IF_ERROR(CheckTablespacesFree(data_, to_));
    if (survey_.on_standby)
      MAINSTAY_RETURN_IF_ERROR(FetchPrimarysSettings(options_, members_, stop_, deadline_, &survey_));
    MAINSTAY_RETURN_IF_ERROR(EnsureInstallerLogin(live, survey_.installer, admit, stop_, deadline_));
    const absl::Status rehearsed = Restore();
    const absl::Status removed = RemovePath(dir_, deadline_);
    MAINSTAY_RETURN_IF_ERROR(rehearsed);
    MAINSTAY_RETURN_IF_ERROR(removed);
    // Leaves little for the sync during the outage, which also writes what others have on the volume.
    MAINSTAY_RETURN_IF_ERROR(SyncData(data_.path()));
    // Last, since the upgrade follows at once.
    return SurveyOtherMembers(options_, members_, stop_, deadline_, &survey_);
  }

  // `status`: of Run.
  Rehearsal Report(const absl::Status& status, int overruns) const {
    Rehearsal out;
    out.passed = status.ok() && survey_.problems.empty();
    if (!status.ok()) absl::StrAppend(&out.report, "problem: ", status.message(), "\n");
    for (const std::string& problem : survey_.problems)
      absl::StrAppend(&out.report, "problem: ", problem, "\n");
    for (const std::string& note : survey_.notes) absl::StrAppend(&out.report, "note: ", note, "\n");
    if (!out.passed) {
      absl::StrAppend(&out.report, "The rehearsal on ", options_.member, " failed; nothing was changed.");
      return out;
    }
    out.limit =
        std::min<Duration>(kLongestUpgrade, (3 * Outage() + seconds(30)) * (1 << std::min(overruns, 10)));
    absl::StrAppend(&out.report, "The upgrade from PostgreSQL ", from_, " to ", to_, " was rehearsed on ",
                    options_.member, ". Writes would stop for about ",
                    std::chrono::ceil<seconds>(Outage()).count(), " s. If it took ",
                    std::chrono::ceil<seconds>(out.limit).count(), " s, version ", from_,
                    " would serve again.");
    return out;
  }

  const UpgradeSurvey& survey() const { return survey_; }

 private:
  absl::Status Restore() {
    const MonoTime began = BootClock().Now();
    MAINSTAY_RETURN_IF_ERROR(
        InitForUpgrade(shim_, options_, survey_, to_, dir_, kRehearsalSettings, deadline_));
    std::string seen;
    std::optional<absl::Status> compared;
    const auto on_output = [&](int stream, absl::string_view text) {
      if (stream != 1 || compared) return;
      absl::StrAppend(&seen, text);
      if (seen.size() > kMaxRehearsalOutput) seen.erase(0, seen.size() - kMaxRehearsalOutput);
      if (!absl::EndsWith(seen, "\nrestored\n")) return;
      took_ = BootClock().Now() - began;
      const std::string sockets = Postmaster::IsolatedSocketDir(options_);
      compared =
          CompareRehearsed({options_, sockets, ScratchPort(options_), to_}, dir_, stop_, deadline_, &survey_);
      shim_->Cancel();
    };
    const auto result =
        shim_->RunTool(UpgradeRequest(shim::Tool::kRehearse, options_, survey_, dir_), on_output, deadline_);
    for (const std::string& warning : UpgradeWarnings(seen.substr(0, seen.rfind("\nchecked\n")), dir_))
      survey_.notes.push_back(absl::StrCat("pg_upgrade warns: ", warning, "."));
    if (compared) {
      MAINSTAY_RETURN_IF_ERROR(*compared);
      MAINSTAY_ASSIGN_OR_RETURN(copying_, TimeToCopyAndLink(survey_.sizes, dir_));
      return absl::OkStatus();
    }
    MAINSTAY_RETURN_IF_ERROR(UpgradeFailure(result, dir_));
    return absl::AbortedError("it ended before the schema was restored");
  }

  // pg_upgrade restarts its servers, freezes the catalogs and syncs, which the rehearsal does not; the stop and the
  // start come on top. `./dev bench --upgrade` compares this with the outage.
  Duration Outage() const { return took_ * 2 + copying_ + seconds(1); }

  const Options& options_;
  const DataDir data_;
  const std::string dir_ = data_.Rehearsal();
  shim::Client* const shim_;
  const Canceller& stop_;
  const std::vector<election::Member> members_;
  const MonoTime deadline_ = BootClock().Now() + kRehearsalTimeout;
  int from_ = 0, to_ = 0;
  UpgradeSurvey survey_;
  Duration took_{}, copying_{};
};

}  // namespace

struct UpgradeBackground::Shared {
  explicit Shared(const std::string& socket) : shim(socket) {}
  Canceller stop;
  shim::Client shim;  // of the rehearsal
  std::mutex table_lock;
  Reindexer reindexer{stop, table_lock};  // of its thread
  Analyzer analyzer{stop, table_lock};    // likewise

  std::mutex mutex;  // guards what follows
  std::vector<election::Member> members;
  int overruns = 0;
  Rehearsal rehearsal;
  std::string role_to_admit, last_admitted;
  MonoTime rehearsed_at;
  std::optional<UpgradeSurvey> passed;
  bool analyzes = false;
  absl::Status analyzed;
  Backoff analyze_backoff{seconds(10), std::chrono::minutes(10)};
  bool reindexes = false;
  std::optional<std::vector<std::string>> stale;  // absent: not known
  absl::Status reindexed;
  MonoTime next_reindex;
};

UpgradeBackground::UpgradeBackground(const Options& options, bool peer_authentication)
    : options_(options),
      peer_authentication_(peer_authentication),
      shared_(std::make_shared<Shared>(options.shim_socket)) {}

UpgradeBackground::~UpgradeBackground() {
  shared_->stop.Cancel();
  shared_->shim.Cancel();
  rehearsing_.Join(seconds(3));
  analyzing_.Join(seconds(1));
  reindexing_.Join(seconds(1));
}

void UpgradeBackground::SetMembers(std::vector<election::Member> members) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->members = std::move(members);
}

std::vector<election::Member> UpgradeBackground::Members() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->members;
}

void UpgradeBackground::NoteOverrun() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->overruns++;
}

std::string UpgradeBackground::RoleToAdmit() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->role_to_admit;
}

void UpgradeBackground::Rehearse(Settings active, std::vector<std::string> refused) {
  Options reloaded = options_;  // has the settings of the agent's start
  reloaded.settings = std::move(active);
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  if (std::exchange(shared_->rehearsal.running, true)) return;
  // The last rehearsal's rule may still be in force, and must not end in the middle of this one.
  if (BootClock().Now() < shared_->rehearsed_at + kAdmittedAfterRehearsal)
    shared_->role_to_admit = shared_->last_admitted;
  rehearsing_.Join();  // it has let go of the mutex for the last time
  rehearsing_ = BoundedThread("rehearsal", [shared = shared_, options = std::move(reloaded),
                                            members = shared_->members, overruns = shared_->overruns,
                                            by_peer = peer_authentication_, refused = std::move(refused)] {
    const AdmitRole admit = [&](const std::string& role) {
      const std::lock_guard<std::mutex> guard(shared->mutex);
      shared->role_to_admit = shared->last_admitted = role;
    };
    for (int attempt = 1;; ++attempt) {
      RehearsalRun run(options, &shared->shim, shared->stop, members);
      const absl::Status status = run.Run(by_peer ? admit : nullptr, refused);
      if (absl::IsAborted(status) && attempt < kRehearsalAttempts &&
          shared->stop.Sleep(seconds(attempt * 2), MonoTime::Never()).ok())
        continue;
      Rehearsal ended = run.Report(status, overruns);
      Log(ended.passed ? LogLevel::kInfo : LogLevel::kWarn, "postgres", "the upgrade was rehearsed",
          {{"report", ended.report}});
      const std::lock_guard<std::mutex> guard(shared->mutex);
      shared->role_to_admit.clear();
      shared->rehearsed_at = BootClock().Now();
      ended.ended = shared->rehearsal.ended + 1;
      shared->passed = ended.passed ? std::optional(run.survey()) : std::nullopt;
      shared->rehearsal = std::move(ended);
      return;
    }
  });
}

Rehearsal UpgradeBackground::LastRehearsal() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->rehearsal;
}

std::optional<UpgradeSurvey> UpgradeBackground::Passed() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->passed;
}

absl::Status UpgradeBackground::Analyze(int major) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  if (shared_->analyzes || BootClock().Now() < shared_->analyze_backoff.due_at()) return shared_->analyzed;
  shared_->analyzes = true;
  analyzing_.Join();
  analyzing_ = BoundedThread("analyze", [shared = shared_, options = options_, major] {
    const absl::Status status = shared->analyzer.Run({options, options.socket_dir, options.port, major});
    const std::lock_guard<std::mutex> guard(shared->mutex);
    shared->analyzes = false;
    shared->analyzed = status;
    if (!status.ok()) shared->analyze_backoff.Failed(BootClock().Now());
  });
  return shared_->analyzed;
}

void UpgradeBackground::ForgetStale() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->stale.reset();
  shared_->next_reindex = MonoTime();
}

UpgradeBackground::Reindexing UpgradeBackground::Reindex(int major, bool primary) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  if (!shared_->reindexes && BootClock().Now() >= shared_->next_reindex) {
    shared_->reindexes = true;
    reindexing_.Join();
    reindexing_ = BoundedThread("reindex", [shared = shared_, options = options_, major, primary] {
      const MonoTime began = BootClock().Now();
      std::optional<Duration> listing;
      const absl::Status status = shared->reindexer.Run(
          {options, options.socket_dir, options.port, major}, primary && options.reindex_after_upgrade,
          [&](std::vector<std::string> warnings) {
            if (!listing) listing = BootClock().Now() - began;
            const std::lock_guard<std::mutex> guard(shared->mutex);
            shared->stale = std::move(warnings);
          });
      const bool done = !Exists(absl::StrCat(options.data_dir, "/", kRepairName));
      const std::lock_guard<std::mutex> guard(shared->mutex);
      shared->reindexes = false;
      shared->reindexed = done ? absl::OkStatus() : status;
      // With upgrade.reindex: manual this may go on for weeks, so it takes a twentieth of the time at most.
      shared->next_reindex =
          done ? MonoTime() : BootClock().Now() + seconds(5) + 20 * listing.value_or(Duration{});
      if (done) shared->stale.reset();
    });
  }
  return {shared_->stale.value_or(std::vector<std::string>{
              "It is not known yet which indexes the upgrade has made stale, so queries may miss rows"}),
          shared_->reindexed};
}

}  // namespace mainstay::engine::postgres
