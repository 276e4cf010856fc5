// What the verbs of backups have in common: which archive they mean, and how they fail.
//
// Thread rules: one thread.
#ifndef MAINSTAY_AGENT_CTL_ARCHIVE_ACCESS_H_
#define MAINSTAY_AGENT_CTL_ARCHIVE_ACCESS_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/ctl/backup_verbs.h"
#include "agent/ctl/ctl.h"
#include "lib/store/object_store.h"

namespace mainstay::ctl {

inline constexpr Duration kListPatience = std::chrono::minutes(5);

// Where the archive is, and the configuration when there is one.
struct Archive {
  std::string cluster;
  std::string id;  // of one archive, where --cluster names it; "" : none
  store::StoreOptions options;
  std::optional<agent::Config> config;
  std::unique_ptr<store::ObjectStore> store;
};
absl::StatusOr<Archive> OpenArchive(const BackupFlags& flags, const Common& common, bool needs_config,
                                    const Program& program);

// Prints why; the exit code.
int FailVerb(const std::string& verb, const absl::Status& status, const Program& program);
// FailVerb for a restore that has begun to read: an error about damage gets a next step.
int FailRestore(const absl::Status& status, const Program& program);

// A process that an agent started: never in the database's way, and gone with the agent.
void BeWorker();
// Lowers the priority of this process.
void YieldToDatabase();

// Options that several of them have.
void AddWorker(CLI::App* app, BackupFlags* f);
void AddStorage(CLI::App* app, BackupFlags* f, Common* common);
void AddIdentity(CLI::App* app, BackupFlags* f);
void AddFormat(CLI::App* app, Common* common);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_ARCHIVE_ACCESS_H_
