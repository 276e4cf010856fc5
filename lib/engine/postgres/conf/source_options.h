// The outside server that a cluster follows, or can be demoted to follow (docs/MOVING.md).
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_

#include <string>
#include <vector>

namespace mainstay::engine::postgres {

struct SourceOptions {
  std::vector<std::string>
      addresses;  // host:port of its members, or of what stands before them; none: no source
  std::string sslmode = "verify-full";
  std::string ca;  // file of the authorities of its certificate
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_
