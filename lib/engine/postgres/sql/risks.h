// Helpers for the warnings of `mainstay status --check` about the next restart or failover: missing preload
// libraries, and replication slots that are lost or nearly lost.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_RISKS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_RISKS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// The libraries of a value of shared_preload_libraries.
std::vector<std::string> LibraryNames(absl::string_view value);
// What the server loads for a library that the parameter `setting` lists.
std::string PreloadedName(absl::string_view setting, absl::string_view library);
// The paths that the server tries for a library, in order. `search`: dynamic_library_path.
std::vector<std::string> LibraryFiles(absl::string_view name, absl::string_view search,
                                      absl::string_view libdir);

// The line of postgresql.hba that rejects every client on the network before another admits any; "": none.
std::string HbaLineThatRejectsAll(const std::vector<std::string>& hba, bool ssl);

struct SlotFacts {
  std::string name;
  std::string wal_status;            // "reserved", "extended", "unreserved", "lost"
  std::optional<uint64_t> safe_wal;  // bytes until it is lost; none: lost, or no limit
  std::string member;                // whose it is; "" : an application's
};
// "" : there is enough room. `cap`: postgresql.slot_wal_cap.
std::string SlotRisk(const SlotFacts& slot, uint64_t cap);

// Makes a name from the database printable: bytes that are not UTF-8 become \xfc.
std::string Readable(absl::string_view bytes);

// An SQL expression for the bytes of the text `expression`, in hexadecimal. Shared catalogs and files hold text
// in whatever encoding it was typed, which the server would refuse to convert.
std::string HexOfBytes(absl::string_view expression);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_RISKS_H_
