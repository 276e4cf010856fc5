// Loads and validates the file of `mainstay pool` (PoolConfig in proto/mainstay/v1/config.proto). The syntax is
// the same as the agent's (config.h).
#ifndef MAINSTAY_AGENT_CONFIG_POOL_H_
#define MAINSTAY_AGENT_CONFIG_POOL_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/config/config.h"

namespace mainstay::agent {

struct PoolSettings {
  std::string name;
  std::vector<std::string> members;  // host:port
  std::string password_file, run_dir;
  bool session_mode = false, replicas = false;
  uint32_t size = 0, max_clients = 0;
  std::map<std::string, std::string> parameters;
  Duration drain{};
  struct Listen {
    std::vector<std::string> hosts;
    uint16_t port = 0;
    std::string http;
    friend bool operator==(const Listen&, const Listen&) = default;
  } listen;
  engine::MemberTls tls;
  std::string server_tls_mode;  // an sslmode
  LogOptions log;
};

// InvalidArgument has all problems, one a line.
absl::StatusOr<PoolSettings> LoadPool(const ConfigSource& source);
absl::StatusOr<PoolSettings> LoadPoolText(const std::string& text, const ConfigSource& source);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_POOL_H_
