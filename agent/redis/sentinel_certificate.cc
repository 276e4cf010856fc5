#include "agent/redis/sentinel_certificate.h"

#include <unistd.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/engine/redis/conf/conf.h"

namespace mainstay::agent {

void SentinelCertificate::Configure(const Config& config) {
  const auto parameter = [&](const char* wanted) {
    for (const auto& [name, value] : config.redis.parameters)
      if (absl::EqualsIgnoreCase(name, wanted)) return engine::redis::PlainValue(value);
    return std::string();
  };
  const auto path = [&](const char* name) {
    const std::string file = parameter(name);
    return file.empty() || file[0] == '/' ? file : absl::StrCat(config.redis.data_dir, "/", file);
  };
  server_ = {path("tls-cert-file"), parameter("tls-key-file-pass").empty() ? path("tls-key-file") : ""};
  member_ = {config.tls.cert, config.tls.key};
}

const net::TlsPems& SentinelCertificate::Poll(MonoTime now) {
  if (reader_.Due(now))
    of_server_ = !server_.key.empty() && (of_server_ || access(server_.key.c_str(), R_OK) == 0);
  const Files& files = of_server_ ? server_ : member_;
  return reader_.Poll(files.cert, files.key, now);
}

}  // namespace mainstay::agent
