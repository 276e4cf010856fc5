// Clones the primary: runs pg_basebackup into <data>.new, configures the copy and swaps it in by rename. The
// old directory is kept until the new one streams. follower.h decides whether to clone, rewind or just
// follow.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CLONER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CLONER_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf/settings_guard.h"
#include "lib/engine/postgres/conf/source_archive.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/copy_plan.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/postmaster.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/engine/postgres/wal_position.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

class Cloner {
 public:
  Cloner(const Instance& instance, const SettingsGuard& guard, ConfStore& conf, WalPosition& wal,
         PrimaryClient& leader, Postmaster& postmaster);

  absl::StatusOr<CopyPlan> PlanClone(Connection* session, const std::string& system_id, MonoTime deadline);
  // Leaves the server stopped, with the new data in place.
  absl::Status CloneInto(Connection* session, const Target& target, const PrimaryInfo& facts,
                         MonoTime deadline);
  // The same from a base backup of the source's archive. The server runs until the new data are complete.
  absl::Status RestoreInto(const Target& target, SourceArchive::CopyRequest request, MonoTime deadline);
  void RemoveFormerData(MonoTime deadline);  // only while the new data stream
  static void NoteOwnFolders(const std::string& old, const CopyPlan& plan);

 private:
  absl::Status RemoveHalfRewound(MonoTime deadline);
  absl::Status RemoveFormer(const std::string& old, MonoTime deadline);
  std::string WalForClone(MonoTime deadline);
  absl::Status RunBasebackup(const Target& target, const CopyPlan& plan, MonoTime deadline);
  absl::Status SwapIn(const Target& target, const CopyPlan& plan, MonoTime deadline);
  absl::Status AbortClone(const absl::Status& why);

  const Options& options_;
  const DataDir& dir_;
  shim::Client& shim_;
  StatusBoard& board_;
  const SettingsGuard& guard_;
  ConfStore& conf_;
  WalPosition& wal_;
  PrimaryClient& leader_;
  Postmaster& postmaster_;

  MonoTime next_cleanup_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CLONER_H_
