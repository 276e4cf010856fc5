// The files of a port's certificate, read again every 10 s.
#ifndef MAINSTAY_LIB_NET_KEY_PAIR_FILES_H_
#define MAINSTAY_LIB_NET_KEY_PAIR_FILES_H_

#include <string>

#include "lib/base/mounted_file.h"
#include "lib/net/tls_server.h"

namespace mainstay::net {

class KeyPairFiles {
 public:
  bool Due(MonoTime now) const { return now >= next_; }

  // Generation 0: there is none. An unreadable file gives an empty text, which TlsServer logs as unusable.
  const TlsPems& Poll(const std::string& cert_file, const std::string& key_file, MonoTime now) {
    constexpr size_t kMaxBytes = 256 * 1024;
    if (!Due(now)) return texts_;
    next_ = now + std::chrono::seconds(10);
    if (key_file.empty()) return texts_;
    const std::string cert = ReadMountedFile(cert_file, kMaxBytes).value_or("");
    const std::string key = ReadMountedFile(key_file, kMaxBytes).value_or("");
    if (cert != texts_.cert || key != texts_.key) texts_ = {"", cert, key, texts_.generation + 1};
    return texts_;
  }

 private:
  TlsPems texts_;
  MonoTime next_;
};

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_KEY_PAIR_FILES_H_
