#include "lib/backup/postgres/verify.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/backup/postgres/wal_reader.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::backup {
namespace {

constexpr size_t kMostNamed = 20;

class Verifier {
 public:
  Verifier(const RestorePlan& plan, store::ObjectStore* store,
           const std::function<void(const RestoreProgress&)>& tell)
      : plan_(plan), store_(store), tell_(tell), progress_{"reading", 0, plan.stored_bytes()} {}

  absl::Status Run() {
    for (const BackupInfo* backup : plan_.backup.Chain())
      for (const BackupStream& stream : backup->streams)
        MAINSTAY_RETURN_IF_ERROR(Note(OfBackup(*backup, stream)));
    for (const std::string& history : plan_.wal.histories) MAINSTAY_RETURN_IF_ERROR(Note(OfHistory(history)));
    const auto check = [this](const WalObject& piece, const ReadPiece& read) {
      const absl::Status status = OfWal(piece, read);
      // The archiver may replace tail pieces meanwhile; ForEachWal handles that NotFound.
      const bool tail = piece.kind == WalObject::Kind::kTail;
      return absl::IsNotFound(status) && tail ? status : Note(MissingIsDataLoss(status));
    };
    MAINSTAY_RETURN_IF_ERROR(ForEachWal(plan_, store_, Reading(), check));
    if (!plan_.wal.missing.empty())
      Note(
          absl::DataLossError(absl::StrCat(plan_.archive.Folder(), "wal/", plan_.wal.missing, " is missing")))
          .IgnoreError();
    return Result();
  }

 private:
  // Records DataLoss and returns Ok, so that the remaining objects are still read.
  absl::Status Note(const absl::Status& status) {
    if (!absl::IsDataLoss(status)) return status;
    if (++damaged_ <= kMostNamed) names_.emplace_back(status.message());
    return absl::OkStatus();
  }

  absl::Status Result() const {
    if (damaged_ == 0) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat(
        damaged_, damaged_ == 1 ? " object is" : " objects are",
        " damaged or missing: ", absl::StrJoin(names_, "; "), damaged_ > kMostNamed ? "; ..." : "",
        ". `mainstay backup --full` makes a backup that does not depend on them"));
  }

  ObjectReader::Options Reading() {
    return {.on_read = [this](uint64_t stored) {
      progress_.stored_bytes += stored;
      tell_(progress_);
    }};
  }

  static Sink Counting(uint64_t* bytes) {
    return [bytes](absl::string_view piece) {
      *bytes += piece.size();
      return absl::OkStatus();
    };
  }

  absl::Status OfBackup(const BackupInfo& backup, const BackupStream& stream) {
    uint64_t bytes = 0;
    MAINSTAY_RETURN_IF_ERROR(MissingIsDataLoss(
        ReadParts(store_, backup.Folder(plan_.archive), PartName, stream, Reading(), Counting(&bytes))));
    return CheckLength(backup, stream, bytes);
  }

  // Planning read only the newest history file, but a restore copies all of them.
  absl::Status OfHistory(const std::string& name) {
    const std::string object = plan_.archive.Folder() + name;
    const absl::StatusOr<std::string> text = store::GetText(
        store_, object, engine::postgres::kMaxHistoryBytes, BootClock().Now() + kObjectPatience);
    if (!text.ok()) return MissingIsDataLoss(WithObjectName(text.status(), object));
    const uint32_t timeline = ParseWalObject(name, plan_.archive.segment).value_or(WalObject()).timeline;
    const absl::Status parsed = engine::postgres::ParseHistory(timeline, *text).status();
    return parsed.ok() ? parsed : absl::DataLossError(absl::StrCat(object, ": ", parsed.message()));
  }

  absl::Status OfWal(const WalObject& piece, const ReadPiece& read) const {
    uint64_t bytes = 0;
    MAINSTAY_RETURN_IF_ERROR(read(Counting(&bytes)));
    const bool tail = piece.kind == WalObject::Kind::kTail;
    const std::string object = plan_.archive.Folder() + ObjectOf(piece, plan_.archive.segment);
    if (bytes != (tail ? piece.to - piece.from : plan_.archive.segment))
      return absl::DataLossError(object + " does not have the length that its name implies");
    return absl::OkStatus();
  }

  const RestorePlan& plan_;
  store::ObjectStore* const store_;
  const std::function<void(const RestoreProgress&)>& tell_;
  RestoreProgress progress_;
  size_t damaged_ = 0;
  std::vector<std::string> names_;
};

}  // namespace

absl::Status VerifyBackup(const RestorePlan& plan, store::ObjectStore* store,
                          const std::function<void(const RestoreProgress&)>& tell) {
  return Verifier(plan, store, tell).Run();
}

}  // namespace mainstay::backup
