#include "lib/engine/postgres/sql/quoting.h"

#include "absl/strings/ascii.h"
#include "lib/base/result.h"

namespace mainstay::engine::postgres {

absl::StatusOr<std::string> QuoteConf(absl::string_view value) {
  std::string out = "'";
  for (const char c : value) {
    if (c == '\n' || c == '\r' || c == '\0') {
      return absl::InvalidArgumentError(
          "a parameter's value has a line break or a NUL in it: PostgreSQL's files cannot hold that");
    }
    // Both characters are special inside quotes: '' and \\ .
    if (c == '\'' || c == '\\') out += c;
    out += c;
  }
  return out + "'";
}

std::string QuoteIdentifier(absl::string_view value) {
  std::string out = "\"";
  for (const char c : value) {
    if (c == '\0') break;
    if (c == '"') out += c;
    out += c;
  }
  return out + "\"";
}

absl::StatusOr<std::string> QuoteLiteral(absl::string_view value) {
  std::string out = "'";
  for (const char c : value) {
    if (c == '\\' || !absl::ascii_isprint(static_cast<unsigned char>(c))) {
      return absl::InvalidArgumentError(
          "a text for SQL has a backslash, a control character or is not ASCII");
    }
    if (c == '\'') out += c;
    out += c;
  }
  return out + "'";
}

absl::StatusOr<std::string> WithLiterals(absl::string_view sql, const std::vector<std::string>& parameters) {
  std::string out;
  for (size_t i = 0; i < sql.size(); ++i) {
    const size_t number = sql[i] == '$' && i + 1 < sql.size() ? static_cast<size_t>(sql[i + 1] - '0') : 0;
    if (number == 0 || number > parameters.size()) {
      out += sql[i];
      continue;
    }
    MAINSTAY_ASSIGN_OR_RETURN(const std::string literal, QuoteLiteral(parameters[number - 1]));
    out += literal;
    ++i;
  }
  return out;
}

}  // namespace mainstay::engine::postgres
