// The agent's side of `mainstay config show` and `config edit`: reports the configuration in force, and
// validates proposed shared settings.
//
// Thread rules: any thread; Settings reads the configuration's files.
#ifndef MAINSTAY_AGENT_HTTP_SETTINGS_READER_H_
#define MAINSTAY_AGENT_HTTP_SETTINGS_READER_H_

#include <mutex>
#include <utility>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "mainstay/v1/agent.pb.h"

namespace mainstay::agent {

class SettingsReader {
 public:
  SettingsReader(ConfigSource source, const char* const* environment, const Config& config)
      : source_(std::move(source)), environment_(environment), config_(config) {}
  // Call after each reload.
  void Configure(const Config& config);

  // Returns the settings in force or, if the request has a candidate, its problems and what it would change.
  absl::StatusOr<v1::SettingsReply> Settings(const v1::SettingsRequest& request) const;

 private:
  Config InForce() const;

  const ConfigSource source_;
  const char* const* const environment_;
  mutable std::mutex mu_;
  Config config_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_SETTINGS_READER_H_
