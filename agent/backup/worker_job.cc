#include "agent/backup/worker_job.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/strings.h"

namespace mainstay::agent {
namespace {

std::string SecondsArgument(Duration time) {
  return absl::StrCat(std::chrono::ceil<std::chrono::seconds>(time).count(), "s");
}

}  // namespace

void AddStorage(const Config& config, std::vector<std::string>* arguments) {
  const auto add = [arguments](const char* option, const std::string& value) {
    if (!value.empty()) arguments->insert(arguments->end(), {option, value});
  };
  add("--url", config.backup.url);
  add("--cluster", config.cluster);
  add("--credentials", config.backup.credentials);
  add("--ca", config.backup.ca);
  for (const std::string& recipient : config.backup.recipients) add("--recipient", recipient);
}

uint64_t StorageHash(const Config& config) {
  return Fnv1a64(absl::StrCat(config.backup.url, " ", absl::StrJoin(config.backup.recipients, " ")));
}

bool SameStorage(const BackupConfig& a, const BackupConfig& b) {
  return a.url == b.url && a.credentials == b.credentials && a.ca == b.ca;
}

std::vector<std::string> BackupArguments(const Config& config, const rpc::BackupJobRequest& order,
                                         const std::string& host, uint16_t port) {
  const PostgresqlConfig& p = config.postgresql;
  const bool own = host.empty();
  std::vector<std::string> out = {"mainstay",
                                  "backup",
                                  "--worker",
                                  "--archive",
                                  order.archive,
                                  "--host",
                                  own ? p.socket_dir : host,
                                  "--port",
                                  absl::StrCat(own ? p.port : port),
                                  "--user",
                                  own ? p.superuser : p.replication_role,
                                  "--password-file",
                                  p.password_file,
                                  "--rate",
                                  absl::StrCat(p.clone_rate_bytes),
                                  "--full-interval",
                                  SecondsArgument(config.backup.full_interval)};
  if (order.full) out.emplace_back("--full");
  AddStorage(config, &out);
  return out;
}

std::vector<std::string> ExpireArguments(const Config& config, const std::string& archive) {
  std::vector<std::string> out = {"mainstay",
                                  "backup",
                                  "--worker",
                                  "--data-dir",
                                  config.postgresql.data_dir,
                                  "--expire",
                                  SecondsArgument(config.backup.keep)};
  if (!archive.empty()) out.insert(out.end(), {"--archive", archive});
  AddStorage(config, &out);
  return out;
}

std::string StripCommandPrefix(const std::string& said) {
  const size_t colon = absl::StartsWith(said, "mainstay ") ? said.find(": ") : std::string::npos;
  return colon == std::string::npos ? said : said.substr(colon + 2);
}

}  // namespace mainstay::agent
