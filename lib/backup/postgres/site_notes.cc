#include "lib/backup/postgres/site_notes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/stopped_primary.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/site_text.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_end.h"

namespace mainstay::backup {
namespace {

constexpr size_t kMaxNote = 4096, kNoteDigits = 15, kNotesDeletedAtOnce = 4;
constexpr int64_t kFirstNoteNumber = 999'999'999'999'999;

class DemotedPrimary : public StoppedPrimary {
 public:
  explicit DemotedPrimary(PrimaryFacts facts) : StoppedPrimary("", {}, 0), facts_(std::move(facts)) {}
  absl::StatusOr<PrimaryFacts> Probe(MonoTime) override { return facts_; }

 private:
  const PrimaryFacts facts_;
};

absl::StatusOr<ArchiveInfo> NewestArchiveOf(store::ObjectStore* store, const std::string& cluster,
                                            const std::string& system_id, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<std::string> ids, ListArchives(store, cluster, deadline));
  for (; !ids.empty(); ids.pop_back()) {
    absl::StatusOr<ArchiveInfo> info = ReadArchiveInfo(store, cluster, ids.back(), deadline);
    if (info.ok() ? info->system_id == system_id : !absl::IsNotFound(info.status())) return info;
  }
  return absl::NotFoundError(absl::StrCat(
      store->Describe(), " has no archive of this cluster; check backup.url, or mount its volume"));
}

}  // namespace

std::string ToJson(const SiteNote& note) {
  const OrderedJson json = {{"site", note.site},
                            {"open", note.open},
                            {"archive", note.archive},
                            {"behind_bytes", note.behind},
                            {"unix_ms", note.unix_ms}};
  return DumpJson(json) + "\n";
}

absl::StatusOr<SiteNote> ParseSiteNote(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxNote));
  const JsonView view(&json, "the note");
  SiteNote out;
  MAINSTAY_ASSIGN_OR_RETURN(out.site, view.String("site", 256));
  MAINSTAY_ASSIGN_OR_RETURN(out.open, view.Bool("open"));
  MAINSTAY_ASSIGN_OR_RETURN(out.archive, view.String("archive", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.behind, view.Uint("behind_bytes", INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(out.unix_ms, view.Int("unix_ms", 0, kFirstNoteNumber / 10));
  if (!out.site.empty() && !engine::ParseSiteText(out.site))
    return view.Wrong("site", "a value of mainstay.site");
  if (!out.archive.empty() && !IsId(out.archive))
    return view.Wrong("archive", "a name such as 20261224t001500z_7f3a");
  return out;
}

absl::StatusOr<std::optional<SiteNote>> SiteNotes::Newest(MonoTime deadline) {
  for (int attempt = 1;; ++attempt) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> found,
                              store_->List({folder_, "", 1}, deadline));
    if (found.empty()) return std::nullopt;
    const std::string& name = found[0].name;
    if (name == read_) return note_;
    const absl::StatusOr<std::string> text = store::GetText(store_, name, kMaxNote, deadline);
    if (absl::IsNotFound(text.status()) && attempt < 3) continue;  // a newer one has replaced it
    if (!text.ok() && !IsDamage(text.status())) return text.status();
    absl::StatusOr<SiteNote> note = text.ok() ? ParseSiteNote(*text) : text.status();
    if (!note.ok()) return absl::DataLossError(absl::StrCat(name, " is damaged: ", note.status().message()));
    read_ = name;
    return note_ = *std::move(note);
  }
}

absl::Status SiteNotes::Store(const SiteNote& note, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> older,
                            store_->List({folder_, "", kNotesDeletedAtOnce}, deadline));
  // By the time, unless the clock of the last holder was ahead.
  int64_t number = kFirstNoteNumber - note.unix_ms, last = 0;
  if (!older.empty() && absl::SimpleAtoi(older[0].name.substr(folder_.size(), kNoteDigits), &last) &&
      last > 0)
    number = std::min(number, last - 1);
  const std::string name = absl::StrFormat("%s%015d.json", folder_, number), text = ToJson(note);
  MAINSTAY_RETURN_IF_ERROR(store_->PutNew(name, store::Content::OfText(text), deadline));
  for (const store::ObjectInfo& object : older)
    if (!store_->Delete(object.name, deadline).ok())
      break;  // they do no harm, and a storage that refuses one refuses all
  return absl::OkStatus();
}

absl::Status StoreLastWal(store::ObjectStore* store, const WalArchiver::Options& options,
                          const std::string& system_id, uint64_t end, int64_t writable_ms) {
  namespace postgres = engine::postgres;
  const MonoTime deadline = BootClock().Now() + options.patience;
  MAINSTAY_ASSIGN_OR_RETURN(const postgres::WalEnd local,
                            postgres::FindWalEnd(options.wal_dir, end, [] { return absl::OkStatus(); }));
  if (local.offset != end) {
    return absl::FailedPreconditionError(absl::StrCat("the local WAL ends at ",
                                                      postgres::FormatLsn(local.offset),
                                                      ", not at the demotion, ", postgres::FormatLsn(end)));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const ArchiveInfo info,
                            NewestArchiveOf(store, options.cluster, system_id, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::Read(store, info, end - 1, local.timeline, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const WalChain stored, wal.From(end - 1, local.timeline, 0));
  if (stored.end >= end) return absl::OkStatus();
  // The archiver goes back from the slot's position to the first segment that is stored.
  DemotedPrimary primary({.writable = true,
                          .timeline = local.timeline,
                          .flushed = end,
                          .redo = end,
                          .unix_ms = std::max({writable_ms, wal.last_ms(), info.created_ms}),
                          .segment = info.segment,
                          .system_id = system_id,
                          .slots = {{kArchiveSlotPrefix + info.id, end - 1}}});
  return WalArchiver(options, &primary, store).Step();
}

}  // namespace mainstay::backup
