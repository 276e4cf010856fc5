#include "lib/engine/postgres/libpq_environment.h"

#include <stdlib.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "lib/shim/wire/ssl_mode.h"

namespace mainstay::engine::postgres {
namespace {

// Unlike the shim's list (agent/shim/environment.cc) without PGCHANNELBINDING, which the agent's sessions on the
// unix socket could not satisfy.
bool OnlyTightensTls(absl::string_view entry) {
  for (const char* prefix : {"PGSSLMODE=require", "PGSSLMODE=verify-", "PGREQUIRESSL=1",
                             "PGSSLROOTCERT=", "PGSSLCRL", "PGSSLMINPROTOCOLVERSION="}) {
    if (absl::StartsWith(entry, prefix)) return true;
  }
  return false;
}

}  // namespace

bool IgnoresRootCertificate() { return !shim::SetsSslMode(environ); }

void RequireChannelBinding(std::vector<std::pair<std::string, std::string>>* login) {
  login->emplace_back("channel_binding", "require");
  if (IgnoresRootCertificate()) login->emplace_back("sslrootcert", "/dev/null/none");
}

// By prefix, because each release of libpq adds variables. None of them begins with "PG_".
void ClearLibpqEnvironment() {
  std::vector<std::string> names;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const absl::string_view text = *entry;
    if (absl::StartsWith(text, "PG") && !absl::StartsWith(text, "PG_") && !OnlyTightensTls(text))
      names.emplace_back(text.substr(0, text.find('=')));
  }
  for (const std::string& name : names) unsetenv(name.c_str());
}

}  // namespace mainstay::engine::postgres
