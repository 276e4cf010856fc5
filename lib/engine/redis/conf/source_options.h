// The section source, for Redis and Valkey.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CONF_SOURCE_OPTIONS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CONF_SOURCE_OPTIONS_H_

#include <string>
#include <vector>

namespace mainstay::engine::redis {

struct SourceOptions {
  std::vector<std::string>
      addresses;          // host:port of its servers, or of what stands before them; none: no source
  std::string ca;         // file of the authorities of its certificate; "": no TLS
  bool any_name = false;  // the certificate need not name the host
  std::string cert, key;  // files, for a source that asks for a client's certificate
  std::string user, password_file;  // "": Mainstay's own login
  std::string return_address;       // host:port at which the source reaches this cluster; "": this member's

  bool configured() const { return !addresses.empty(); }
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CONF_SOURCE_OPTIONS_H_
