// The kit with which a standby upgrades its own data instead of copying the primary's: everything that
// `pg_upgrade --link` has written, and the list of the files that it has linked. Its size depends on the number of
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

// Writes `upgraded`/mainstay.kit. No server may have opened `upgraded` since pg_upgrade.
absl::Status WriteKit(const KitHeader& header, const std::string& former, const std::string& upgraded);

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

// Fills `upgraded` from its mainstay.kit and the files of `former`, durably. `former` stays as it is.
absl::Status ApplyKit(const std::string& former, const std::string& upgraded);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_KIT_H_
