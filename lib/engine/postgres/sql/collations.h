// The warnings of the collation check (collation_check.h).
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COLLATIONS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COLLATIONS_H_

#include <string>
#include <vector>

namespace mainstay::engine::postgres {

// The version of a collation according to the catalog and to the running library; "" : it has none.
struct CollationVersions {
  std::string database;
  std::string collation;  // qualified and quoted; "" : the database's default
  std::string recorded, actual;
};

// How a database's default collation sorts the sample, where there is no version to compare.
struct SampleOrder {
  std::string database, locale;
  std::string setting;           // of the agent's role, which holds `recorded`
  std::string recorded, actual;  // "" : not known yet
};

// One warning for each distinct difference, with all the databases that have it.
std::vector<std::string> CollationWarnings(const std::vector<CollationVersions>& versions,
                                           const std::vector<SampleOrder>& orders,
                                           const std::string& agent_role);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COLLATIONS_H_
