#include "lib/backup/postgres/dump_names.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::backup {

std::string DumpStreamName(const std::string& database, uint32_t oid) {
  // A database named "db_..." could collide with the numbered name of another.
  const bool numbered = absl::StartsWith(database, "db_");
  return IsPlainName(database) && database != kGlobals && !numbered ? database : absl::StrCat("db_", oid);
}

std::string EscapeDatabaseName(absl::string_view name) {
  const bool slashes = absl::StrContains(name, "://") || absl::StrContains(name, "/../");
  std::string out;
  for (const char c : name) {
    if (c == '\'' || c == '\\' || c == '=' || (c == '/' && slashes) || static_cast<unsigned char>(c) < 0x20)
      out += '\\';
    out += c;
  }
  return out;
}

std::string LoadCommand(const DumpInfo::File& file) {
  const std::string name = DumpFileName(file.stream);
  if (file.database.empty()) return absl::StrCat("psql -f ", name, " postgres");
  const bool exists = file.database == "postgres" || file.database == "template1";
  return absl::StrCat("pg_restore ", exists ? "-d " + file.database : "--create -d postgres", " ", name);
}

}  // namespace mainstay::backup
