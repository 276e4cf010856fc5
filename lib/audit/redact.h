// Redacts passwords and other secrets in text that is logged: statements, server messages, connection
// strings.
//
//   Redact("ALTER ROLE bob PASSWORD 'geheim'")            -> "ALTER ROLE bob PASSWORD '***'"
//   Redact("host=a password=geheim user=bob")             -> "host=a password=*** user=bob"
//   Redact("postgresql://bob:geheim@a/db")                -> "postgresql://bob:***@a/db"
//
// A secret is:
// - a literal ('...', E'...', U&'...', $tag$...$tag$, also in pieces or after comments), or a value after =
//   or :, that follows a word ending in password, passwd, passphrase or pwd;
// - after = or TO, also the value of pass, secret(s), token, secret_key, access_key, api_key;
// - the password of a URL, a SCRAM verifier, an md5 hash as PostgreSQL stores it.
// An unterminated literal (a truncated line) is redacted to the end. When in doubt it redacts: the text is
// only for logs, and nothing reads it back.
//
// Cost: one pass; text without any of the words is copied as it is.
#ifndef MAINSTAY_LIB_AUDIT_REDACT_H_
#define MAINSTAY_LIB_AUDIT_REDACT_H_

#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::audit {

// The replacement for a secret.
inline constexpr absl::string_view kStars = "***";

std::string Redact(absl::string_view text);

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_REDACT_H_
