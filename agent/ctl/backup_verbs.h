// `mainstay backup`, `backup list`, `backup verify` and `restore`, for PostgreSQL's archive (docs/BACKUP.md).
// They access the storage directly, so all but `backup` also work on a machine outside the cluster.
// Logical dumps are in dump_verbs.h, drills in drill_verb.h.
//
// Thread rules: one thread.
#ifndef MAINSTAY_AGENT_CTL_BACKUP_VERBS_H_
#define MAINSTAY_AGENT_CTL_BACKUP_VERBS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/listing.h"

namespace CLI {
class App;
}  // namespace CLI

namespace mainstay::ctl {

struct BackupFlags {
  std::string url, credentials, ca;  // over those of the configuration
  std::string cluster;               // the same
  std::string identity;              // of restore and verify: the private key's file
  std::string backup;                // of verify and fetch: this one; "" : the newest
  std::string time;                  // of restore; "" : the newest state
  std::string to;                    // of restore: the data directory to make; of fetch: the files'
  uint32_t keep = 0;                 // of dump: so many stay; 0: all
  bool in_place = false;             // of restore: into this cluster
  std::string shim, data_dir;        // of dump and restore, told by an agent
  std::string member, prepared_by;   // of restore, the same
  bool forget = false;               // the same: only remove what another worker left
  bool dry_run = false;
  std::string bin_dir, every;       // of drill
  std::vector<std::string> checks;  // the same: DATABASE=SQL
  bool with_dump = false;
  std::string timeout;  // with a coordinator; "" : until it ends
  std::string expire;   // of backup: how long back any second stays restorable; "" : nothing is deleted
  bool full = false;    // of backup: everything, not only what changed
  // What an agent tells its worker.
  bool worker = false;
  std::string archive, host, user, password_file, full_interval;
  uint16_t port = 0;
  uint64_t rate = 0;
  std::vector<std::string> recipients;
};

// Adds the verbs; `verb` then says which one it is.
void AddBackupVerbs(CLI::App* root, BackupFlags* flags, Common* common, std::string* verb);
bool IsBackupVerb(const std::string& verb);
int RunBackupVerb(const std::string& verb, const BackupFlags& flags, const Common& common,
                  const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_BACKUP_VERBS_H_
