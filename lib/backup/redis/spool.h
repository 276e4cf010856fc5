// Objects that wait on the member's disk for their upload, compressed and encrypted. So the server never waits
// for the storage, and what was recorded outlives the agent and its term.
//
// Thread rules: one thread adds, another uploads. Errors: those of the file system and the storage.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_SPOOL_H_
#define MAINSTAY_LIB_BACKUP_REDIS_SPOOL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/packer.h"
#include "lib/backup/redis/layout.h"
#include "lib/base/file.h"

namespace mainstay::backup::redis {

class Spool {
 public:
  explicit Spool(std::string dir) : dir_(std::move(dir)) {}

  absl::Status AddOrigin(const Origin& origin) const;
  // ResourceExhausted if it has `cap` bytes, or would leave the server less than `reserve` for its own files.
  absl::Status CheckRoom(uint64_t cap, uint64_t reserve) const;
  // Starts a piece, and drops an unfinished one.
  absl::Status Begin(const std::vector<AgeRecipient>& recipients);
  absl::Status Append(absl::string_view bytes) { return packer_->Write(bytes); }
  absl::Status Finish(const std::string& archive, const Piece& piece);

  // The objects' names below RootOf, in order. Any thread.
  absl::StatusOr<std::vector<std::string>> Waiting() const;
  absl::Status Upload(store::ObjectStore* store, const std::string& root, const std::string& name,
                      MonoTime deadline) const;

 private:
  std::string PathOf(const std::string& name) const;

  const std::string dir_;
  const std::string unfinished_ = dir_ + "/.unfinished";
  UniqueFd fd_;
  std::optional<Packer> packer_;
};

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_SPOOL_H_
