#include "lib/engine/postgres/import/bulk_copy.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/thread.h"
#include "lib/engine/postgres/import/transfer.h"
#include "lib/problem/cluster.h"

namespace mainstay::engine::postgres::logical {
namespace {

constexpr uint64_t kPieceBytes = 32 << 20;
constexpr Duration kCopyStallTime = std::chrono::seconds(30);
constexpr Duration kCancelInterval = std::chrono::milliseconds(50);

// Dropping the constraints would lock the whole tree of partitions, and adding them again may reword them. Version
// 18 warns of the constraints that it does not expect.
constexpr char kSuspendChecks[] = R"sql(
SET LOCAL log_min_messages = error; SET LOCAL client_min_messages = error;
UPDATE pg_class SET relchecks = 0 WHERE oid = $1::regclass
)sql";
constexpr char kResumeChecks[] = R"sql(
UPDATE pg_class c SET relchecks = (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND contype = 'c')
  WHERE oid = $1::regclass
)sql";

// Before version 14, each range of pages would scan the whole table.
std::vector<Table> SplitIntoPieces(const std::vector<Table>& tables, int major) {
  std::vector<Table> pieces;
  for (const Table& table : tables) {
    const uint64_t count = std::min(table.bytes / kPieceBytes, table.pages);
    if (major < 14 || count < 2 || !table.condition.empty()) {
      pieces.push_back(table);
      continue;
    }
    for (uint64_t i = 0; i < count; ++i) {
      Table& piece = pieces.emplace_back(table);
      piece.bytes /= count;
      piece.rows /= count;
      piece.condition = absl::StrCat("WHERE ctid >= '(", table.pages * i / count, ",0)'");
      if (i + 1 < count)
        absl::StrAppend(&piece.condition, " AND ctid < '(", table.pages * (i + 1) / count, ",0)'");
    }
  }
  return pieces;
}

std::string CopyProgress(uint64_t done, uint64_t total, Duration spent) {
  const double part = std::min(static_cast<double>(done) / static_cast<double>(total + 1), 1.0);
  std::string text = absl::StrCat(static_cast<int>(part * 100), " % of ", Megabytes(total), " copied");
  if (done == 0 || (part < 0.01 && spent < std::chrono::seconds(10))) return text;  // too early to tell
  const auto left =
      static_cast<int64_t>(std::chrono::duration<double>(spent).count() * (1 - part) / part) + 1;
  return absl::StrCat(text, ", about ", left < 120 ? left : left / 60, left < 120 ? " s" : " min",
                      " left before the indexes");
}

}  // namespace

absl::StatusOr<Snapshot> Snapshot::Export(const Context& context, const std::string& database,
                                          const std::string& slot, Duration timeout) {
  Snapshot out;
  MAINSTAY_ASSIGN_OR_RETURN(out.walsender, Session::AtSource(context, database, Session::Kind::kWalsender));
  out.walsender.set_timeout(kLongTimeout);
  MAINSTAY_RETURN_IF_ERROR(
      out.walsender.Run(absl::StrCat("SET lock_timeout = ", timeout / std::chrono::milliseconds(1))));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            out.walsender.Query(absl::StrCat("CREATE_REPLICATION_SLOT ", slot,
                                                             " TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT")));
  out.lsn = rows.text(0, 1);
  out.name = rows.text(0, 2);
  return out;
}

std::string Snapshot::BeginSql() const {
  return Bind(
      "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT $1; SET LOCAL lock_timeout "
      "= 0",
      {name});
}

absl::StatusOr<std::string> DescribeOpenTransactions(Session& source) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string oldest,
      source.Value("SELECT format('; the oldest was that of %s, pid %s', usename, pid) FROM pg_stat_activity"
                   " WHERE backend_xid IS NOT NULL ORDER BY age(backend_xid) DESC LIMIT 1"));
  return "waiting for the source's open transactions to end" + Shown(oldest);
}

absl::Status RunJobs(const Context& context, const std::string& database, size_t count,
                     const std::function<absl::Status(Pair&, size_t)>& work) {
  std::atomic<size_t> next = 0;
  std::mutex mutex;
  absl::Status first;
  std::vector<std::thread> threads;
  while (threads.size() < std::min<size_t>(context.source().jobs, count)) {
    threads.push_back(StartThread("import-copy", [&] {
      absl::StatusOr<Pair> pair = Pair::Open(context, database);
      absl::Status status = pair.status();
      if (pair.ok()) pair->set_timeout(kLongTimeout);
      for (size_t i = 0; status.ok() && (i = next++) < count;) status = work(*pair, i);
      next = count;
      const std::lock_guard<std::mutex> lock(mutex);
      first.Update(status);
    }));
  }
  for (std::thread& thread : threads) thread.join();
  return first;
}

absl::Status CopyInTransaction(Session& local, const Table& table,
                               const std::function<absl::Status()>& copy) {
  MAINSTAY_RETURN_IF_ERROR(
      local.Run(absl::StrCat("BEGIN; LOCK ONLY ", table.name, " IN ROW EXCLUSIVE MODE")));
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows unvalidated,
      local.Query(
          "SELECT FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'c' AND NOT convalidated",
          {table.name}));
  const bool suspends = unvalidated.size() > 0;
  if (suspends) {
    // Other pieces of the table, and VACUUM, write the same row of pg_class. Waiting for that row can deadlock.
    MAINSTAY_RETURN_IF_ERROR(local.Run(absl::StrCat("SET LOCAL lock_timeout = 0; LOCK ONLY ", table.name,
                                                    " IN SHARE UPDATE EXCLUSIVE MODE")));
    MAINSTAY_RETURN_IF_ERROR(local.Run(kSuspendChecks, {table.name}));
  }
  MAINSTAY_RETURN_IF_ERROR(copy());
  if (suspends) MAINSTAY_RETURN_IF_ERROR(local.Run(kResumeChecks, {table.name}));
  return local.Run("COMMIT");
}

StallWatch::StallWatch(problem::Board& board) {
  thread_ = StartThread("import-copy", [this, &board] {
    uint64_t seen = 0;
    MonoTime seen_at = BootClock().Now();
    while (stop_.Sleep(std::chrono::seconds(1), BootClock().Now() + kLongTimeout).ok()) {
      if (const uint64_t now = touches_; std::exchange(seen, now) != now) seen_at = BootClock().Now();
      if (BootClock().Now() < seen_at + kCopyStallTime) {
        board.Clear(problem::kImportStream, "copy");
      } else {
        board.Report(problem::kImportStream, "copy",
                     "The first copy makes no progress. Look for old transactions and locks in the source's "
                     "pg_stat_activity");
      }
    }
    board.Clear(problem::kImportStream, "copy");
  });
}

StallWatch::~StallWatch() {
  stop_.Cancel();
  thread_.join();
}

absl::Status BulkCopy::Copy(const Context& context, Pair& pair, const Snapshot& snapshot,
                            const std::vector<Table>& tables, const Show& show) {
  // Removes what an extension or an interrupted attempt has put there. A foreign key would forbid TRUNCATE.
  for (const Table& table : tables) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string size,
                              pair.local.Value("SELECT pg_relation_size($1)", {table.name}));
    if (size == "0") continue;
    MAINSTAY_RETURN_IF_ERROR(
        pair.local.Run(absl::StrCat("DELETE FROM ONLY ", table.name, " ", table.condition)));
    MAINSTAY_RETURN_IF_ERROR(pair.local.Run("VACUUM " + table.name));
  }
  const std::vector<Table> pieces = SplitIntoPieces(tables, pair.source.major());
  began_ = BootClock().Now();
  failure_ = absl::OkStatus();
  // The first failure cancels the other jobs: one that waits for a lock would hide the error for as long.
  Canceller stop;
  std::thread relay = StartThread("import-copy", [&] {
    while (!context.canceller.cancelled() &&
           stop.Sleep(kCancelInterval, BootClock().Now() + kLongTimeout).ok()) {
    }
    stop.Cancel();
  });
  const Context jobs{context.options, stop, context.socket_dir, context.application};
  const absl::Status copied = RunJobs(jobs, pair.name, pieces.size(), [&](Pair& own, size_t i) {
    absl::Status status = CopyPiece(own, snapshot, pieces[i], show);
    const std::lock_guard<std::mutex> lock(mutex_);
    failure_.Update(status);
    if (!status.ok()) stop.Cancel();
    return status;
  });
  stop.Cancel();
  relay.join();
  spent_ += BootClock().Now() - began_;
  return failure_.ok() ? copied : failure_;
}

absl::Status BulkCopy::CopyPiece(Pair& pair, const Snapshot& snapshot, const Table& piece, const Show& show) {
  uint64_t left = piece.bytes;
  // So that the copy does not run away from the standbys, if there are any yet.
  MAINSTAY_RETURN_IF_ERROR(pair.local.Run("SET synchronous_commit = on"));
  MAINSTAY_RETURN_IF_ERROR(pair.source.Run(snapshot.BeginSql()));
  const OnRows on_rows = [&](uint64_t rows, uint64_t bytes) {
    const uint64_t done = std::min(left, piece.rows == 0 ? bytes : rows * (piece.bytes / piece.rows));
    left -= done;
    return Advance(done, show);
  };
  MAINSTAY_RETURN_IF_ERROR(CopyInTransaction(
      pair.local, piece, [&] { return CopyRows(pair.source, pair.local, piece, on_rows); }));
  MAINSTAY_RETURN_IF_ERROR(pair.source.Run("COMMIT"));
  return Advance(left, show);
}

// Returns the error of any thread, so that the others stop.
absl::Status BulkCopy::Advance(uint64_t bytes, const Show& show) {
  const std::lock_guard<std::mutex> lock(mutex_);
  done_bytes_ += bytes;
  show(CopyProgress(done_bytes_, total_bytes_, spent_ + (BootClock().Now() - began_)));
  return failure_;
}

}  // namespace mainstay::engine::postgres::logical
