#include "lib/engine/postgres/copy_plan.h"

#include <unistd.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/datadir.h"

namespace mainstay::engine::postgres {
namespace {

// The size of each tablespace (0: the data directory), from listing its files with pg_rewind's privileges.
// The server's size functions skip databases that this role may not connect to. In a tablespace's folder only
// the server's own directories count: a mount point contains more.
constexpr char kFiles[] =
    "WITH RECURSIVE f(space, path, size, isdir) AS ("
    " SELECT d.* FROM (SELECT 0::oid, dir, 0::int8, true FROM pg_catalog.unnest('{base,global}'::text[]) dir"
    " UNION ALL SELECT t.oid, 'pg_tblspc/' OPERATOR(pg_catalog.||) t.oid::text OPERATOR(pg_catalog.||) '/'"
    " OPERATOR(pg_catalog.||) v, 0, true FROM pg_catalog.pg_tablespace t"
    " LEFT JOIN LATERAL pg_catalog.pg_ls_dir('pg_tblspc/' OPERATOR(pg_catalog.||) t.oid::text, true, false) v"
    " ON pg_catalog.starts_with(v, 'PG_') WHERE t.oid OPERATOR(pg_catalog.>=) 16384::oid) d"
    " UNION ALL SELECT f.space, f.path OPERATOR(pg_catalog.||) '/' OPERATOR(pg_catalog.||) n, s.size, s.isdir"
    " FROM f, pg_catalog.pg_ls_dir(f.path, true, false) n,"
    " pg_catalog.pg_stat_file(f.path OPERATOR(pg_catalog.||) '/' OPERATOR(pg_catalog.||) n, true) s"
    " WHERE f.isdir)"
    " SELECT space, COALESCE(pg_catalog.sum(size) FILTER (WHERE NOT isdir), 0)::int8,"
    " CASE WHEN space OPERATOR(pg_catalog.<>) 0::oid THEN pg_catalog.pg_tablespace_location(space) END"
    " FROM f GROUP BY space";
// Listing a million files takes longer than the usual statement_timeout.
constexpr char kTimeout[] = "SELECT pg_catalog.set_config('statement_timeout', $1, false)";

// Is there a file of this name in one of the primary's tablespaces?
constexpr char kSeesFile[] =
    "SELECT pg_catalog.count(s.size) FROM pg_catalog.pg_tablespace t, pg_catalog.pg_stat_file("
    "'pg_tblspc/' OPERATOR(pg_catalog.||) t.oid::text OPERATOR(pg_catalog.||) '/' OPERATOR(pg_catalog.||) "
    "$1, "
    "true) s WHERE t.oid OPERATOR(pg_catalog.>=) 16384::oid";

constexpr char kCopiesBelow[] =
    "SELECT pg_catalog.count(*) FROM pg_catalog.pg_tablespace t,"
    " pg_catalog.pg_ls_dir('pg_tblspc/' OPERATOR(pg_catalog.||) t.oid::text, true, false) n"
    " WHERE t.oid OPERATOR(pg_catalog.>=) 16384::oid AND pg_catalog.starts_with(n, 'mainstay-')";

// Adds a margin for the WAL written during the copy, and for the server's start.
uint64_t WithReserve(uint64_t bytes) { return bytes + bytes / 20 + (uint64_t{256} << 20); }

// Creates a test file in the folder. If the primary sees that file too, the folder is shared with it.
absl::StatusOr<bool> IsOursAlone(Connection* leader, const std::string& folder, MonoTime deadline) {
  const std::string name = absl::StrCat("mainstay.probe-", RandomHex(8));
  const std::string path = absl::StrCat(folder, "/", name);
  MAINSTAY_RETURN_IF_ERROR(Touch(path));
  const auto seen = leader->Query(kSeesFile, {name}, deadline);
  MAINSTAY_RETURN_IF_ERROR(Remove(path));
  if (!seen.ok()) return seen.status();
  return seen->number(0, 0) == 0;
}

}  // namespace

std::vector<std::string> CopyPlan::Mappings() const {
  std::vector<std::string> out;
  for (const Folder& t : tablespaces) {
    if (t.here == t.at_leader) continue;
    out.push_back("-T");
    out.push_back(absl::StrCat(t.at_leader, "=", t.here));
  }
  return out;
}

absl::StatusOr<bool> TablespacesCanBeRewound(Connection* leader, const std::string& data_dir,
                                             MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Tablespace> present, LinkedTablespaces(data_dir));
  if (!CanBeRewound(present)) return false;
  MAINSTAY_ASSIGN_OR_RETURN(const Rows below, leader->Query(kCopiesBelow, {}, deadline));
  return below.number(0, 0) == 0;
}

absl::StatusOr<CopyPlan> PlanCopy(Connection* leader, const std::string& data_dir, const std::string& member,
                                  const std::string& system_id, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Tablespace> present, LinkedTablespaces(data_dir));
  MAINSTAY_RETURN_IF_ERROR(leader->Query(kTimeout, {"10min"}, deadline).status());
  MAINSTAY_ASSIGN_OR_RETURN(const Rows files, leader->Query(kFiles, {}, deadline));
  MAINSTAY_RETURN_IF_ERROR(leader->Query(kTimeout, {"10s"}, deadline).status());
  const CopyFolders folders(data_dir, member, system_id);
  CopyPlan plan;
  uint64_t inside = 0;
  for (int i = 0; i < files.size(); ++i) {
    const uint64_t bytes = static_cast<uint64_t>(std::max<int64_t>(files.number(i, 1), 0));
    const std::string at_leader = files.text(i, 2);
    if (!absl::StartsWith(at_leader, "/")) {  // the data directory, and tablespaces inside of it
      inside += bytes;
      continue;
    }
    MAINSTAY_RETURN_IF_ERROR(folders.RemoveLeftovers(at_leader, present, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const std::string here, folders.Choose(at_leader, present));
    plan.tablespaces.push_back({at_leader, here});
    plan.room.push_back({here, bytes + bytes / 20});
  }
  plan.room.push_back({DirName(data_dir), WithReserve(inside)});
  for (const Tablespace& t : present) {
    const auto alone = IsOursAlone(leader, t.folder, deadline);
    if (alone.ok() && *alone) {
      plan.own.push_back(t.folder);
    } else {
      Log(LogLevel::kWarn, "postgres",
          "a tablespace folder may be shared with another member: its old files will not be removed",
          {{"folder", t.folder}, {"error", alone.status()}});
    }
  }
  return plan;
}

}  // namespace mainstay::engine::postgres
