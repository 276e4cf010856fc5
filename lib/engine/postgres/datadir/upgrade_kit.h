// The kit with which a standby upgrades its own data instead of copying the primary's: everything that
// `pg_upgrade --link` has written, and the list of the files that it has linked and left unchanged. Its size depends on the number of
// databases and tables, not on their rows.
//
//   mainstay-kit 1 FORMER_ID SYSTEM_ID CHECKPOINT END
//   F PATH SIZE STORED      followed by STORED bytes; the rest of the file is zeros
//   D PATH
//   L PATH FORMER_PATH
//   E CRC32C                of all bytes before this line
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_KIT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_KIT_H_

#include <cstdint>
#include <cstdio>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

inline constexpr char kKitName[] = "mainstay.kit";  // in the upgraded data, so that any later primary has it

struct KitHeader {
  std::string former_id, system_id;
  // The shutdown checkpoint of the former data, and where it ends. Only data that have stopped exactly there fit:
  // one that lacks an update has files of the same sizes, with good checksums.
  uint64_t checkpoint = 0, end = 0;
};
// `head`: the kit's first bytes. DataLoss: it is none.
absl::StatusOr<KitHeader> ParseKitHeader(absl::string_view head);

// The files of the tables and indexes of stopped data, by which a later write shows.
class TableFiles {
 public:
  static absl::StatusOr<TableFiles> Read(const std::string& data_dir);
  // The newest files have times in whole seconds, so a write within two seconds might not change them.
  bool HasCoarseTimes() const;
  // Path -> size, of the files that are linked now and are new or were written since `before`.
  std::map<std::string, uint64_t> LinkedAndChangedSince(const TableFiles& before) const;
  std::set<uint32_t> Numbers() const;  // the relfilenodes of the user's relations

 private:
  struct File {
    uint64_t size = 0;
    int64_t modified_s = 0, modified_ns = 0;
    bool linked = false;
  };
  std::map<std::string, File> files_;
};

// Writes `upgraded`/mainstay.kit. No server may have opened `upgraded` since pg_upgrade. The files of `former` that have
// `changed` since its shutdown checkpoint differ from a standby's, so the kit holds their bytes.
absl::Status WriteKit(const KitHeader& header, const std::string& former, const std::string& upgraded,
                      const std::map<std::string, uint64_t>& changed);

// What a kit holds. Paths are relative, and cannot leave the directory except through pg_tblspc.
class KitVisitor {
 public:
  virtual ~KitVisitor() = default;
  virtual absl::Status Directory(const std::string& path) = 0;
  virtual absl::Status Link(const std::string& path, const std::string& former_path) = 0;
  virtual absl::Status File(const std::string& path, uint64_t size) = 0;
  virtual absl::Status Bytes(absl::string_view bytes) = 0;  // of the last File
};
// DataLoss: the kit is damaged, which may show only at its end.
absl::Status ReadKit(FILE* kit, KitVisitor* visitor);

// Fills `upgraded` from its mainstay.kit and the files of `former`, which stays as it is.
// Neither this nor WriteKit syncs: one SyncData is faster than an fsync of each file.
absl::Status ApplyKit(const std::string& former, const std::string& upgraded);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_KIT_H_
