#include "lib/engine/postgres/datadir/former_data.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/wal_volume.h"

namespace mainstay::engine::postgres {

std::vector<std::string> FoldersOfFormer(const std::string& former, const std::string& data_dir) {
  std::vector<std::string> out = {former};
  if (const std::string wal = LinkedWal(former); !wal.empty() && wal != LinkedWal(data_dir))
    out.push_back(wal);
  const auto present = LinkedTablespaces(data_dir), own = LinkedTablespaces(former);
  const auto major = DataDir(former, "").Major();
  if (!present.ok() || !own.ok() || !major.ok()) return out;
  for (const Tablespace& t : *own) {
    if (std::any_of(present->begin(), present->end(),
                    [&](const Tablespace& p) { return p.folder == t.folder; }))
      continue;
    if (CommonFolder(t.folder) != t.folder) {
      out.push_back(t.folder);
      continue;
    }
    std::error_code error;  // the later copies are below this folder, too
    for (std::filesystem::directory_iterator it(t.folder, error), end; !error && it != end;
         it.increment(error)) {
      if (absl::StartsWith(it->path().filename().string(), absl::StrCat("PG_", *major, "_")))
        out.push_back(it->path().string());
    }
  }
  return out;
}

}  // namespace mainstay::engine::postgres
