#include "lib/engine/postgres/sql/collations.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/engine/postgres/sql/quoting.h"
#include "lib/engine/postgres/sql/risks.h"

namespace mainstay::engine::postgres {
namespace {

constexpr size_t kMaxCollationWarnings = 10, kMaxDatabasesNamed = 10;

// The server refuses to refresh a version from or to NULL ("invalid collation version change").
std::string HowToRefresh(const CollationVersions& v) {
  const bool both = !v.recorded.empty() && !v.actual.empty();
  if (v.collation.empty()) {
    return both ? "ALTER DATABASE name REFRESH COLLATION VERSION"
                : "UPDATE pg_database SET datcollversion = pg_database_collation_actual_version(oid) WHERE "
                  "datname = current_database()";
  }
  if (both) return absl::StrCat("ALTER COLLATION ", Readable(v.collation), " REFRESH VERSION");
  return absl::StrCat("UPDATE pg_collation SET collversion = pg_collation_actual_version(oid) WHERE oid = $$",
                      Readable(v.collation), "$$::regcollation");
}

std::string VersionInWords(const std::string& version) {
  return version.empty() ? "no version (as with Alpine's musl)" : absl::StrCat("version ", Readable(version));
}

std::string ListOfDatabases(std::vector<std::string> names) {
  const size_t more = names.size() - std::min(names.size(), kMaxDatabasesNamed);
  names.resize(names.size() - more);
  return absl::StrCat(names.size() == 1 ? "database " : "databases ", absl::StrJoin(names, ", "),
                      more == 0 ? "" : absl::StrCat(" and ", more, " more"));
}

}  // namespace

std::vector<std::string> CollationWarnings(const std::vector<CollationVersions>& versions,
                                           const std::vector<SampleOrder>& orders,
                                           const std::string& agent_role) {
  // (What differs, the statement that accepts it) -> databases.
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> groups;
  for (const CollationVersions& v : versions) {
    if (v.recorded == v.actual) continue;
    const std::string what = absl::StrCat(
        v.collation.empty() ? "the default collation" : absl::StrCat("the collation ", Readable(v.collation)),
        " had ", VersionInWords(v.recorded), " when the data were built, and has ", VersionInWords(v.actual),
        " on this member");
    groups[{what, HowToRefresh(v)}].push_back(Readable(v.database));
  }
  for (const SampleOrder& o : orders) {
    if (o.recorded.empty() || o.actual.empty() || o.recorded == o.actual) continue;
    const std::string what = absl::StrCat("this member's C library sorts the locale ", Readable(o.locale),
                                          " differently than the one that the data were built with");
    groups[{what, absl::StrCat("ALTER ROLE ", QuoteIdentifier(agent_role), " RESET ", o.setting)}].push_back(
        Readable(o.database));
  }
  std::vector<std::string> out;
  for (const auto& [difference, databases] : groups) {
    if (out.size() >= kMaxCollationWarnings) break;
    out.push_back(absl::StrCat(
        "Indexes on text may give wrong results in the ", ListOfDatabases(databases), ": ", difference.first,
        ". Go back to the former image. Or give all members this one, run `REINDEX DATABASE name` in each of "
        "these databases on the primary, and then `",
        difference.second, "` (docs/POSTGRES.md, Collations)"));
  }
  return out;
}

}  // namespace mainstay::engine::postgres
