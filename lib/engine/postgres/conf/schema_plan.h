// Plans the SQL that creates a database's schemas and lets their readers and writers in. Nothing is revoked.
//
// A role gets its rights in one transaction: on the tables that exist, and by default privileges on those
// that the superuser or the owner of the database or of the schema will create. The default privileges also
// record that this was done, so a right that somebody then revokes on one table stays revoked.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SCHEMA_PLAN_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SCHEMA_PLAN_H_

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "lib/engine/postgres/conf/account_plan.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::engine::postgres {

// A schema as it is in the database.
struct SchemaFacts {
  std::string owner;
  // Default privileges on tables: who creates them, who gets the right, and which.
  std::set<std::tuple<std::string, std::string, std::string>> defaults;
};

// `have`: the schemas that exist, by name.
std::vector<AccountStatement> PlanSchemas(const DatabaseSpec& database, const std::string& superuser,
                                          const std::map<std::string, SchemaFacts>& have);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SCHEMA_PLAN_H_
