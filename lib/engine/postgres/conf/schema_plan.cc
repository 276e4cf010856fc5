#include "lib/engine/postgres/conf/schema_plan.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/engine/postgres/sql/quoting.h"

namespace mainstay::engine::postgres {
namespace {

struct SchemaAccess {
  std::vector<std::string> SchemaSpec::*roles;
  const char* verb;
  const char* mark;  // the default privilege that shows that it was granted
  const char* on_tables;
  const char* on_sequences;
};
constexpr SchemaAccess kSchemaAccesses[] = {
    {&SchemaSpec::readers, "read", "SELECT", "SELECT", "SELECT"},
    {&SchemaSpec::writers, "write", "INSERT", "SELECT, INSERT, UPDATE, DELETE", "SELECT, USAGE, UPDATE"}};

// Several statements as one. The quote is one that no name in them has.
std::string AsOneStatement(const std::string& statements) {
  std::string tag = "$m";
  while (absl::StrContains(statements, tag)) tag += 'm';
  return absl::StrCat("DO ", tag, "$BEGIN ", statements, "END", tag, "$");
}

std::string GrantAccess(const SchemaAccess& access, const std::string& schema, const std::string& role,
                        const std::set<std::string>& creators) {
  const std::string in = absl::StrCat(" IN SCHEMA ", QuoteIdentifier(schema));
  const std::string to = absl::StrCat(" TO ", QuoteIdentifier(role), "; ");
  const auto quoted = [](std::string* out, const std::string& name) { out->append(QuoteIdentifier(name)); };
  const std::string future =
      absl::StrCat("ALTER DEFAULT PRIVILEGES FOR ROLE ", absl::StrJoin(creators, ", ", quoted), in);
  std::string sql = absl::StrCat("GRANT USAGE ON SCHEMA ", QuoteIdentifier(schema), to);
  for (const auto& [rights, kind] :
       {std::pair{access.on_tables, "TABLES"}, {access.on_sequences, "SEQUENCES"}})
    absl::StrAppend(&sql, "GRANT ", rights, " ON ALL ", kind, in, to, future, " GRANT ", rights, " ON ", kind,
                    to);
  return AsOneStatement(sql);
}

}  // namespace

std::vector<AccountStatement> PlanSchemas(const DatabaseSpec& database, const std::string& superuser,
                                          const std::map<std::string, SchemaFacts>& have) {
  std::vector<AccountStatement> out;
  for (const SchemaSpec& schema : database.schemas) {
    const std::string about = absl::StrCat("schema ", schema.name, " of database ", database.name);
    const std::string name = QuoteIdentifier(schema.name);
    const auto found = have.find(schema.name);
    if (found == have.end()) {
      const std::string& owner = schema.owner.empty() ? database.owner : schema.owner;
      out.push_back({about, "was created",
                     absl::StrCat("CREATE SCHEMA ", name, " AUTHORIZATION ",
                                  QuoteIdentifier(owner.empty() ? superuser : owner))});
    } else if (!schema.owner.empty() && found->second.owner != schema.owner) {
      out.push_back({about, absl::StrCat("belongs to ", schema.owner, " now"),
                     absl::StrCat("ALTER SCHEMA ", name, " OWNER TO ", QuoteIdentifier(schema.owner))});
    }
    std::set<std::string> creators = {superuser, database.owner, schema.owner};
    creators.erase("");
    for (const SchemaAccess& access : kSchemaAccesses) {
      for (const std::string& role : schema.*access.roles) {
        const auto granted = [&](const std::string& creator) {
          return found != have.end() && found->second.defaults.count({creator, role, access.mark}) > 0;
        };
        if (std::all_of(creators.begin(), creators.end(), granted)) continue;
        out.push_back({about, absl::StrCat("lets ", role, " ", access.verb),
                       GrantAccess(access, schema.name, role, creators)});
      }
    }
  }
  return out;
}

}  // namespace mainstay::engine::postgres
