#include "lib/engine/postgres/libpq_environment.h"

#include <stdlib.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// By prefix, because each release of libpq adds variables. None of them begins with "PG_".
void ClearLibpqEnvironment() {
  std::vector<std::string> names;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const absl::string_view text = *entry;
    if (absl::StartsWith(text, "PG") && !absl::StartsWith(text, "PG_"))
      names.emplace_back(text.substr(0, text.find('=')));
  }
  for (const std::string& name : names) unsetenv(name.c_str());
}

}  // namespace mainstay::engine::postgres
