// The passwords of Mainstay's roles: a file in pgpass format (mode 0600) with the same content on all
// members, from a Secret volume, a shared directory, or made at bootstrap when it is missing. Values are
// never logged and never in an argument.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PASSWORDS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PASSWORDS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::engine::postgres {

struct Passwords {
  std::string superuser;
  std::string agent;
  std::string replication;
};

// NotFound: no such file. FailedPrecondition: readable by others, or a role is missing in it.
absl::StatusOr<Passwords> LoadPasswords(const Options& options);
// Loads, or makes the file with new ones. Two bootstrapping members at once: one file wins, both read it.
absl::Status EnsurePasswords(const Options& options);
// Copies options.password_source when it has other passwords now. True: it did.
absl::StatusOr<bool> RefreshPasswords(const Options& options);
// Holds the superuser's password while initdb reads it, and no longer.
std::string FirstPasswordPath(const Options& options);
// Parses the text of such a file; for LoadPasswords and the fuzz target.
absl::StatusOr<Passwords> ParsePasswords(absl::string_view text, const Options& options);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PASSWORDS_H_
