// Redacts passwords in the commands of Redis' slow log and in the lines of its server log.
//
//   RedisCommandText({"AUTH", "bob", "geheim"})                 -> "AUTH ***"
//   RedisCommandText({"ACL", "SETUSER", "bob", ">geheim"})      -> "ACL SETUSER bob ***"
//   RedisCommandText({"CONFIG", "SET", "masterauth", "geheim"}) -> "CONFIG SET masterauth ***"
//   RedisLogText(">>> 'user bob on >geheim'")                   -> ">>> 'user ***"
//
// The server blanks most secrets in its slow log, but we do not rely on that. Commands that carry secrets
// keep only the words that name the operation. In other commands, the word after AUTH, PASSWORD and the like
// is redacted, as is everything that Redact (redact.h) finds. When in doubt it redacts.
#ifndef MAINSTAY_LIB_AUDIT_REDIS_REDACT_H_
#define MAINSTAY_LIB_AUDIT_REDIS_REDACT_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay::audit {

// Words separated by blanks; control characters as \xhh, so that a key or value forges nothing.
std::string RedisCommandText(const std::vector<std::string>& words);
std::string RedisLogText(absl::string_view text);

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_REDIS_REDACT_H_
