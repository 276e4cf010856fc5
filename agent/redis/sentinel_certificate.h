// Reads the certificate of the Sentinel port. Clients have one trust store for that port and the servers, so it is
// the server's own if the agent can read its key, and otherwise the member's.
#ifndef MAINSTAY_AGENT_REDIS_SENTINEL_CERTIFICATE_H_
#define MAINSTAY_AGENT_REDIS_SENTINEL_CERTIFICATE_H_

#include <string>

#include "agent/config/config.h"
#include "lib/net/key_pair_files.h"

namespace mainstay::agent {

class SentinelCertificate {
 public:
  void Configure(const Config& config);
  // Generation 0: there is none. The port checks the texts.
  const net::TlsPems& Poll(MonoTime now);

 private:
  struct Files {
    std::string cert, key;
  };
  Files server_, member_;
  bool of_server_ = false;  // it stays so while a renewal has removed the key
  net::KeyPairFiles reader_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_REDIS_SENTINEL_CERTIFICATE_H_
