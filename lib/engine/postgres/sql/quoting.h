// Quotes text for SQL and for PostgreSQL's configuration files.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_QUOTING_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_QUOTING_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// 'value' for postgresql.conf. InvalidArgument for line breaks and NUL, which no quoting can carry.
absl::StatusOr<std::string> QuoteConf(absl::string_view value);
// "value" for SQL identifiers in text that cannot take parameters (role names in CREATE ROLE), and for
// pg_hba.conf.
std::string QuoteIdentifier(absl::string_view value);
// 'value' for SQL literals where no parameter is possible (CREATE ROLE ... PASSWORD). Refuses backslashes and
// non-ASCII.
absl::StatusOr<std::string> QuoteLiteral(absl::string_view value);

// `sql` with its parameters ($1 to $9) as literals: where the protocol has none.
absl::StatusOr<std::string> WithLiterals(absl::string_view sql, const std::vector<std::string>& parameters);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_QUOTING_H_
