// The data directory, and the state file beside it that says which data these are. Files that must not be
// loaded, but may be the last copy, are moved into folders there (damaged_files.cc, prior_data.cc).
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_DATA_DIR_H_
#define MAINSTAY_LIB_ENGINE_REDIS_DATA_DIR_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/engine/common/background_file.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/instance.h"

namespace mainstay::engine::redis {

inline constexpr char kBeforeRestore[] = "before-restore-";  // a folder; Unix time in milliseconds follows

class DataDir {
 public:
  explicit DataDir(const Instance& instance);

  absl::Status Load();  // reads the state file once; a damaged file stays an error
  const DataState& state() const { return data_; }
  absl::Status Save(const DataState& data);  // the state changes only if it is durable
  // For what the agent has observed: the state changes at once, and is saved in the background.
  void Keep(const DataState& next);
  bool IsKnownProcess(const Info& info) const;  // the one that holds the data as the election knows them
  void Identify(election::DbReport* report) const;
  AofFiles ReadAof() const;
  // FailedPrecondition: this member never had data, and another server's are nearby (unknown_data.h).
  absl::Status CheckNoDataNearby() const;

  // These only while no server runs.
  void CleanUp();
  void RemoveEntry(const std::string& name);
  void RemoveData();
  absl::Status PutDamagedAside();
  absl::Status PutDamagedBack();  // damaged() must have a value
  absl::Status PutPriorAside();

  // The snapshot with the writes of this member's last term that the new primary lacks (prior_data.cc).
  bool HasUnreplicated() const;
  absl::Status KeepUnreplicated();  // takes the present dump.rdb

  // The restored files take the place of the present ones (restore.cc).
  std::string PathOf(const std::string& entry) const { return options_.data_dir + "/" + entry; }
  bool Swapping() const;
  absl::Status BeginSwap();
  absl::Status CommitSwap(const DataState& next);
  absl::Status UndoSwap();

  // The state of the files in kDamagedFolder, while a resync replaces them.
  const std::optional<DataState>& damaged() const { return damaged_; }
  void DropDamaged();    // the copy is complete
  void ForgetDamaged();  // stops reporting them, but keeps the files

  // With each probe.
  void SeePriorData(bool running);
  void SeeOldFolders();

 private:
  std::vector<std::string> DataFiles() const;
  absl::Status PutAside(const std::string& folder);
  absl::Status PutBack(const std::string& folder);
  void RemoveFolder(const std::string& folder);
  absl::Status FindDamaged();
  std::string PriorHistory() const;
  void RescanFolders();

  const Options& options_;
  const SettingsGuard& guard_;
  StatusBoard& board_;

  BackgroundFile file_;
  DataState data_;
  bool loaded_ = false;
  std::optional<DataState> damaged_;
  MonoTime next_old_look_;
};

// Without fsync, for a file that is of no use after a power cut.
absl::Status WriteTransientFile(const std::string& path, const std::string& text);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_DATA_DIR_H_
