#include "agent/http/settings_reader.h"

#include "agent/config/shared.h"
#include "lib/audit/redact.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {

void SettingsReader::Configure(const Config& config) {
  const std::lock_guard lock(mu_);
  config_ = config;
}

Config SettingsReader::InForce() const {
  const std::lock_guard lock(mu_);
  return config_;
}

absl::StatusOr<v1::SettingsReply> SettingsReader::Settings(const v1::SettingsRequest& request) const {
  const Config now = InForce();
  v1::SettingsReply out;
  out.set_member(now.name);
  if (now.message == nullptr) return out;
  out.set_shared_file(SharedSettingsFile(*now.message));
  ConfigSource source = source_;
  if (request.has_candidate()) source.shared = request.candidate();
  const LoadedConfig next = LoadConfig(source, environment_);
  if (!request.has_candidate()) {
    out.set_yaml(audit::Redact(PrintRedactedConfig(now, &next.origin)));
    out.set_shared(ReadSharedSettings(out.shared_file()).value_or(""));
    return out;
  }
  for (const ConfigProblem& p : next.problems) out.add_problems(audit::Redact(p.ToString()));
  if (!next.ok()) return out;
  for (const ConfigChange::Item& item : Compare(now, next.config).items) {
    v1::SettingChange* change = out.add_changes();
    change->set_path(item.path);
    change->set_before(ShownSetting(item.path, item.before));
    change->set_after(ShownSetting(item.path, item.after));
  }
  return out;
}

}  // namespace mainstay::agent
