// How the engine reaches a source that is another Mainstay cluster's archive (docs/MOVING.md). The agent
// implements it (agent/backup/source_archive.h), since the engine knows no storage.
//
// The standby leader's agent writes the archive's WAL into pg_wal, where the server finds it by itself. What two
// sites would ask each other over a link, each stores as a note in its own archive.
//
// Thread rules: the engine's worker thread. Only Copy and Hold block.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_ARCHIVE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_ARCHIVE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::engine::postgres {

// What a cluster's holder tells the other site.
struct SiteNote {
  std::string site;     // site_text.h; "" for a cluster that has never followed
  bool open = false;    // it accepts writes
  std::string archive;  // the id of the one that it writes, or else of the one that it replays; "": none
  uint64_t behind = 0;  // bytes of that archive that it has not replayed
  int64_t unix_ms = 0;

  bool SaysTheSame(const SiteNote& other) const {
    return site == other.site && open == other.open && archive == other.archive;
  }
};

// How the local WAL compares with the source's newest archive.
struct WalFit {
  enum class Kind : uint8_t {
    kWaits,    // that is not known, or the archive has less
    kFollows,  // it is a part of the archive's, and the rest is being copied
    kGap,      // the WAL that it needs next is missing or damaged
    kForked,   // it has WAL that the source went on without
  };
  Kind kind = Kind::kWaits;
  std::string why = "the archive has not been read yet";  // unless kFollows
  std::string archive;                                    // its id; "": there is none
  uint64_t end = 0;                                       // of the archive's WAL, as far as it has no gap
  bool whole = false;                                     // nothing on the storage points to WAL after `end`
  int64_t complete_ms = 0;                                // it has all writes until then; 0: unknown
  Lineage lineage;                                        // of the local WAL
  uint64_t local = 0;                                     // where that ends
  uint64_t shared = 0;                                    // kForked: up to here both are the same; 0: unknown
};

struct ArchiveSight {
  MonoTime asked_at;             // when the last complete round began
  absl::Status noted;            // of reading the note
  std::optional<SiteNote> note;  // the last that could be read
  WalFit wal;
  MonoTime grew_at;   // when new WAL last appeared
  absl::Status copy;  // kGap and kForked: why no base backup would help yet
};

// What this member does, until the engine says otherwise.
struct ArchiveDuty {
  std::string system_id;  // of the local data; "": it does nothing
  bool feeds = false;     // it copies WAL; otherwise it only reads the note
  uint64_t replayed = 0;  // the end of a local record; the copy stays close to it
  // A holder's own note, if it has a backup.url. `archive`, `behind` and the time are filled in.
  std::optional<SiteNote> note;
  uint64_t store_until = 0;  // the local WAL up to here must be archived before that note; 0: none
  int64_t writable_ms = 0;   // when this member last accepted writes; 0: unknown
};

struct Announcement {
  MonoTime tried_at;    // when the last attempt began
  absl::Status status;  // of that attempt
  std::string site;     // of the note that was stored last
};

class SourceArchive {
 public:
  struct CopyRequest {
    std::string dir;         // may hold what an interrupted call has left
    std::string wal_folder;  // for its pg_wal; "": inside of it
    int major = 0;           // of the server here
    WalFit replaces;         // the data that cannot follow; without an `archive`, this is the first copy
    std::function<bool(std::string)> say;  // it ends when this returns false
  };

  virtual ~SourceArchive() = default;
  virtual std::string Describe() const = 0;  // "pg (archive in s3://backups/db)"
  // Restores the newest base backup, with the WAL that makes it consistent.
  virtual absl::Status Copy(const CopyRequest& request) = 0;

  virtual void Set(const ArchiveDuty& duty) = 0;
  // When this returns, pg_wal stays as it is until the next Set.
  virtual void Hold() = 0;
  // The local WAL has changed by other means, so it must be compared again.
  virtual void Forget() = 0;
  // Reads the archive and stores the own note now.
  virtual void Soon() = 0;
  virtual ArchiveSight Last() const = 0;
  virtual Announcement Announced() const = 0;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_ARCHIVE_H_
