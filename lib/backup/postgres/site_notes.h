// What two sites that follow each other's archives tell each other: each holder stores notes in its own cluster's
// folder, as CLUSTER/sites/SYSTEM_ID/NUMBER.json. The numbers fall, so the newest note is the first in a listing,
// even where old ones cannot be deleted. Versions without notes pass over the folder.
//
// A note may be outdated at any time. That is safe, because a token counts only under a new turn.
// Errors: those of the storage; DataLoss names a note that cannot be understood.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SITE_NOTES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SITE_NOTES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/engine/postgres/conf/source_archive.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

using engine::postgres::SiteNote;

std::string ToJson(const SiteNote& note);
absl::StatusOr<SiteNote> ParseSiteNote(absl::string_view text);

class SiteNotes {
 public:
  SiteNotes(store::ObjectStore* store, const std::string& cluster, const std::string& system_id)
      : store_(store), folder_(cluster + "/sites/" + system_id + "/") {}

  absl::StatusOr<std::optional<SiteNote>> Newest(MonoTime deadline);
  // Then deletes the older ones.
  absl::Status Store(const SiteNote& note, MonoTime deadline);

 private:
  store::ObjectStore* const store_;
  const std::string folder_;
  std::string read_;  // the object that `note_` is from
  SiteNote note_;
};

// Completes the newest archive of these data up to `end`, where the local WAL ends since a demotion. Any member can
// do that, and its server may run as a standby. `writable_ms`: a time at which writes were still accepted, or 0.
absl::Status StoreLastWal(store::ObjectStore* store, const WalArchiver::Options& options,
                          const std::string& system_id, uint64_t end, int64_t writable_ms);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SITE_NOTES_H_
