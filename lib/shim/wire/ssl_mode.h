// What the flag kDefaultSslMode means. The agent judges its own environment by the same rule.
#ifndef MAINSTAY_LIB_SHIM_WIRE_SSL_MODE_H_
#define MAINSTAY_LIB_SHIM_WIRE_SSL_MODE_H_

#include <string.h>

namespace mainstay::shim {

// Whether these variables, which end with a null pointer, make libpq insist on TLS.
inline bool SetsSslMode(const char* const* variables) {
  constexpr const char* kPrefixes[] = {"PGSSLMODE=", "PGREQUIRESSL=1", "PGSSLROOTCERT=system",
                                       "PGCHANNELBINDING=require"};
  for (; variables != nullptr && *variables != nullptr; ++variables) {
    for (const char* prefix : kPrefixes)
      if (strncmp(*variables, prefix, strlen(prefix)) == 0) return true;
  }
  return false;
}

}  // namespace mainstay::shim

#endif  // MAINSTAY_LIB_SHIM_WIRE_SSL_MODE_H_
