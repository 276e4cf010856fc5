#include "lib/engine/postgres/upgrade_background.h"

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
#include "lib/engine/postgres/upgrade_tools.h"
#include "lib/engine/postgres/wal/controldata.h"

namespace mainstay::engine::postgres {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

constexpr Duration kRehearsalTimeout = hours(2);
constexpr int kRehearsalAttempts = 3;
// Beside the database, in its memory limit.
constexpr char kRehearsalSettings[] =
    "shared_buffers = 32MB\nhuge_pages = off\nfsync = off\nfull_page_writes = off\n"
    "checkpoint_timeout = 30s\n";
constexpr uint64_t kLeastRehearsalWal = 32 << 20;

// One attempt, in <data>.mainstay.rehearsal.
class RehearsalRun {
 public:
  RehearsalRun(const Options& options, shim::Client* shim, const Canceller& stop)
      : options_(options), data_(options.data_dir, options.member), shim_(shim), stop_(stop) {}

  absl::Status Run() {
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
    MAINSTAY_ASSIGN_OR_RETURN(
        survey_, SurveyForUpgrade({options_, options_.socket_dir, options_.port, from_}, stop_, deadline_));
    if (!survey_.problems.empty()) return absl::OkStatus();
    // The catalogs, their dump and the kit; and WAL, which passes its limit while a checkpoint runs.
    const uint64_t room = 3 * survey_.catalog_bytes + 2 * WalLimit() + (64 << 20);
    MAINSTAY_RETURN_IF_ERROR(CheckRoom({{dir_, room}}));
    if (!Exists(data_.Upgraded())) MAINSTAY_RETURN_IF_ERROR(CheckTablespacesFree(data_, to_));
    const absl::Status rehearsed = Restore();
    const absl::Status removed = RemovePath(dir_, deadline_);
    return rehearsed.ok() ? removed : rehearsed;
  }

  // `status`: of Run.
  Rehearsal Report(const absl::Status& status) const {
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
    absl::StrAppend(&out.report, "The upgrade from PostgreSQL ", from_, " to ", to_, " was rehearsed on ",
                    options_.member, ". Writes would stop for about ",
                    std::chrono::ceil<seconds>(Outage()).count(), " s.");
    return out;
  }

  const UpgradeSurvey& survey() const { return survey_; }

 private:
  uint64_t WalLimit() const { return std::max<uint64_t>(2 * survey_.wal_segment, kLeastRehearsalWal); }

  absl::Status Restore() {
    const MonoTime began = BootClock().Now();
    const std::string settings =
        absl::StrCat(kRehearsalSettings, "max_wal_size = ", WalLimit() >> 20, "MB\n");
    MAINSTAY_RETURN_IF_ERROR(InitForUpgrade(shim_, options_, survey_, to_, dir_, settings, deadline_));
    std::string seen;
    std::optional<absl::Status> compared;
    const auto on_output = [&](int stream, absl::string_view text) {
      if (stream != 1 || compared) return;
      seen =
          absl::StrCat(absl::string_view(seen).substr(seen.size() - std::min<size_t>(seen.size(), 16)), text);
      if (!absl::EndsWith(seen, "\nrestored\n")) return;
      took_ = BootClock().Now() - began;
      const std::string sockets = Postmaster::IsolatedSocketDir(options_);
      compared = CompareRehearsed({options_, sockets, ScratchPort(options_), to_}, from_, stop_, deadline_,
                                  &survey_);
      shim_->Cancel();
    };
    const auto result =
        shim_->RunTool(UpgradeRequest(shim::Tool::kRehearse, options_, dir_), on_output, deadline_);
    if (compared) return *compared;
    MAINSTAY_RETURN_IF_ERROR(UpgradeFailure(result, dir_));
    return absl::AbortedError("it ended before the schema was restored");
  }

  // pg_upgrade restarts its servers, freezes the catalogs and syncs, which the rehearsal does not; the stop and the
  // start come on top. `./dev bench --upgrade` compares this with the outage.
  Duration Outage() const { return took_ * 2 + seconds(1); }

  const Options& options_;
  const DataDir data_;
  const std::string dir_ = data_.Rehearsal();
  shim::Client* const shim_;
  const Canceller& stop_;
  const MonoTime deadline_ = BootClock().Now() + kRehearsalTimeout;
  int from_ = 0, to_ = 0;
  UpgradeSurvey survey_;
  Duration took_{};
};

// Waits for the tables that were locked. The upgrade has reset the counters, so autovacuum would not catch up.
absl::Status AnalyzeSkipped(Connection* session, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(session->Query("SET lock_timeout = 0", {}, deadline).status());
  MAINSTAY_ASSIGN_OR_RETURN(const Rows skipped,
                            session->Query("SELECT format('ANALYZE %s', relid::regclass) FROM "
                                           "pg_stat_user_tables JOIN pg_class c ON c.oid = relid "
                                           "WHERE last_analyze IS NULL AND relpersistence <> 't'",
                                           {}, deadline));
  for (int row = 0; row < skipped.size(); ++row) {
    const absl::Status status = session->Query(skipped.text(row, 0).c_str(), {}, deadline).status();
    if (SqlState(status) != "42P01") MAINSTAY_RETURN_IF_ERROR(status);  // dropped meanwhile
  }
  return absl::OkStatus();
}

// Rough statistics first, for all databases: without any, the planner may choose plans that take minutes.
absl::Status AnalyzeAll(const Options& options, int major, const Canceller& stop) {
  const MonoTime deadline = BootClock().Now() + hours(24);
  const LocalServer server{options, options.socket_dir, options.port, major};
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> databases, server.Databases(stop, deadline));
  Connection session(&stop);
  for (const bool rough : {true, false}) {
    if (rough && UpgradeKeepsStatistics(major)) continue;
    for (const std::string& database : databases) {
      MAINSTAY_RETURN_IF_ERROR(server.Connect(&session, database, deadline));
      if (rough)
        MAINSTAY_RETURN_IF_ERROR(session.Query("SET default_statistics_target = 1", {}, deadline).status());
      MAINSTAY_RETURN_IF_ERROR(session.Query("ANALYZE (SKIP_LOCKED)", {}, deadline).status());
      if (!rough) MAINSTAY_RETURN_IF_ERROR(AnalyzeSkipped(&session, deadline));
    }
  }
  Log(LogLevel::kInfo, "postgres", "the upgraded databases are analyzed");
  return Remove(options.data_dir + kAnalyzeFile);
}

}  // namespace

struct UpgradeBackground::Shared {
  explicit Shared(const std::string& socket) : shim(socket) {}
  Canceller stop;
  shim::Client shim;  // of the rehearsal

  std::mutex mutex;  // guards what follows
  Rehearsal rehearsal;
  std::optional<UpgradeSurvey> passed;
  bool analyzes = false;
  absl::Status analyzed;
  Backoff analyze_backoff{seconds(10), std::chrono::minutes(10)};
};

UpgradeBackground::UpgradeBackground(const Options& options)
    : options_(options), shared_(std::make_shared<Shared>(options.shim_socket)) {}

UpgradeBackground::~UpgradeBackground() {
  shared_->stop.Cancel();
  shared_->shim.Cancel();
  rehearsing_.Join(seconds(3));
  analyzing_.Join(seconds(1));
}

void UpgradeBackground::Rehearse() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  if (std::exchange(shared_->rehearsal.running, true)) return;
  rehearsing_.Join();  // it has let go of the mutex for the last time
  rehearsing_ = BoundedThread("rehearsal", [shared = shared_, options = options_] {
    for (int attempt = 1;; ++attempt) {
      RehearsalRun run(options, &shared->shim, shared->stop);
      const absl::Status status = run.Run();
      if (absl::IsAborted(status) && attempt < kRehearsalAttempts &&
          shared->stop.Sleep(seconds(attempt * 2), MonoTime::Never()).ok())
        continue;
      Rehearsal ended = run.Report(status);
      Log(ended.passed ? LogLevel::kInfo : LogLevel::kWarn, "postgres", "the upgrade was rehearsed",
          {{"report", ended.report}});
      const std::lock_guard<std::mutex> guard(shared->mutex);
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
    const absl::Status status = AnalyzeAll(options, major, shared->stop);
    const std::lock_guard<std::mutex> guard(shared->mutex);
    shared->analyzes = false;
    shared->analyzed = status;
    if (!status.ok()) shared->analyze_backoff.Failed(BootClock().Now());
  });
  return shared_->analyzed;
}

}  // namespace mainstay::engine::postgres
