// Finds the warnings in what pg_upgrade prints. It exits with 0 in spite of them.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_UPGRADE_OUTPUT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_UPGRADE_OUTPUT_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// Each on one line. The notice about extensions is among them; the closing advice on statistics and on the old
// cluster's files is not.
std::vector<std::string> PgUpgradeWarnings(absl::string_view out);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_UPGRADE_OUTPUT_H_
