// Writes the configuration files in the data directory, which also set the server's role, and reloads them.
// conf.h generates their text; settings_review.h decides which settings go in.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STORE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STORE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf/settings_guard.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/member_certificate.h"
#include "lib/engine/postgres/sql/summary_watch.h"
#include "lib/engine/postgres/wal/controldata.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

RoleState StandbyRole(election::Epoch epoch);  // has the sync barrier and no upstream

class ConfStore {
 public:
  ConfStore(const Instance& instance, const SettingsGuard& guard, ControlSession& control);

  void LoadRole();  // from mainstay.conf, unless it is known
  const RoleState& role() const { return role_; }
  bool archives() const { return guard_.Active().archives; }
  bool role_known() const { return role_known_; }
  absl::Status SetRole(const RoleState& role);  // writes the data directory's files, and remembers it
  // SetRole in steps, for mainstay.conf alone. Only the first and the last step wait for the disk.
  absl::Status StageRole(const RoleState& role);
  absl::Status CommitStagedRole();
  absl::Status SyncRole();
  // Call after swapping in a directory whose files already contain `role`.
  void AdoptRole(const RoleState& role) {
    role_ = role;
    role_known_ = true;
    written_.clear();
  }
  void ForgetRole() { role_known_ = false; }

  Settings ServerSettings(const std::string& dir);  // the settings for a server on `dir`
  absl::Status WriteFiles(const std::string& dir, const RoleState& role);  // mainstay.conf and related files
  const StandbyMinimums& minimums() const { return minimums_; }
  void SetMinimums(StandbyMinimums minimums) { minimums_ = std::move(minimums); }

  // Lets the agent's user log in as this role on the socket, from the next reload or start on; "" ends that.
  absl::Status AdmitInstaller(std::string role);

  // Those of mainstay.conf and pg_hba.conf that differ from what this agent last wrote there.
  absl::StatusOr<std::vector<std::string>> EditedFiles() const;

  absl::Status Reload(MonoTime deadline);  // pg_reload_conf, or the signal
  absl::Status AwaitSetting(const char* name, const std::string& value, MonoTime deadline);

  MemberCertificate& certificate() { return certificate_; }
  // Tells a running server if it is to use a copy of its certificate, or no longer. TlsCheck loads
  // a renewed one.
  absl::Status KeepCertificate(MonoTime deadline);

  // Sets mainstay.members, from which connection pools learn the addresses.
  absl::Status ShowMembers(const std::string& members, MonoTime deadline);

  // With each probe: turns summarize_wal off for a while, and warns, if the summarizer lags or is stuck.
  void KeepSummaries(const election::DbReport& report, MonoTime deadline);

 private:
  absl::Status WriteAccess(const std::string& dir);  // pg_hba.conf and pg_ident.conf
  absl::StatusOr<std::string> RoleText(const std::string& dir, const RoleState& role, bool* certified);
  // mainstay.conf only.
  absl::Status WriteRole(const std::string& dir, const RoleState& role);
  absl::Status WriteOwnFile(const std::string& dir, const char* name, const std::string& text);
  absl::StatusOr<std::string> FindSummaryProblem(MonoTime deadline);  // "": none
  bool SetSummarize(bool on, MonoTime deadline);

  const Options& options_;
  const std::string& os_user_;
  const DataDir& dir_;
  const Canceller& canceller_;
  shim::Client& shim_;
  StatusBoard& board_;
  Binaries& binaries_;
  const SettingsGuard& guard_;
  ControlSession& control_;

  MemberCertificate certificate_;
  std::optional<bool> certificate_loaded_;  // by the last KeepCertificate
  RoleState role_;
  RoleState staged_role_;
  uint64_t staged_hash_ = 0;
  std::string installer_;
  std::string members_;
  bool members_loaded_ = true;
  bool role_known_ = false;
  StandbyMinimums minimums_;                 // when it was last started as a standby
  std::map<std::string, uint64_t> written_;  // path -> hash of the text
  bool summarize_ = true;
  SummaryWatch summaries_;
  MonoTime summarize_again_;  // while it is off
  MonoTime next_summaries_;   // when to check summarize_ next
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STORE_H_
