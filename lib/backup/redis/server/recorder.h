// Records one primary's replication stream into the spool, unchanged. It reads from a replica, because a primary
// counts every reader for min-replicas-to-write; from the primary only if no replica serves and that is off.
//
// It begins with the backlog, which holds what the former primary's agent had not stored yet. So it needs no
// answer from the storage, and a failover leaves no hole. If the backlog no longer has the next byte, it goes
// on after a hole, which the names of the pieces show.
//
// Thread rules: one thread. Errors: those of the servers and the spool; the next Step tries again.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_SERVER_RECORDER_H_
#define MAINSTAY_LIB_BACKUP_REDIS_SERVER_RECORDER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/redis/server/time_marker.h"
#include "lib/backup/redis/spool.h"

namespace mainstay::backup::redis {

class Recorder {
 public:
  struct Options {
    std::vector<AgeRecipient> recipients;
    uint64_t spool_cap = 0;
    std::optional<Source> own;  // none: it would count there
    std::vector<Source> replicas;
    Duration piece_interval{};
  };

  Recorder(std::string archive, Spool* spool, const engine::Canceller* canceller,
           std::function<void()> on_piece)
      : archive_(std::move(archive)), spool_(spool), canceller_(canceller), on_piece_(std::move(on_piece)) {}

  // Records for about kMarkIntervalMs.
  absl::Status Step(const PrimaryState& primary, const Options& options);
  // Spools what has arrived.
  absl::Status Finish(const Options& options);

  const std::string& archive() const { return archive_; }
  int64_t complete_ms() const { return piece_.complete_ms; }  // of what has arrived

 private:
  struct Awaited {  // a PrimaryState whose mark has not arrived yet
    uint64_t marked = 0;
    int64_t complete_ms = 0;
    MonoTime since;
  };
  struct Candidate {
    Source source;
    std::unique_ptr<ReplicaLink> link;
    uint64_t from = 0;
  };

  absl::StatusOr<Candidate> Ask(const Source& source, uint64_t wanted) const;
  absl::Status Connect(const PrimaryState& primary, const Options& options);
  absl::Status Record(const PrimaryState& primary, const Options& options);
  absl::Status Receive(const Options& options);
  absl::Status OpenPiece(const Options& options);
  absl::Status Seal(const Options& options);
  absl::Status DropPieceUnless(absl::Status written);

  const std::string archive_;
  Spool* const spool_;
  const engine::Canceller* const canceller_;
  const std::function<void()> on_piece_;

  std::unique_ptr<ReplicaLink> link_;
  Source source_, failed_;
  MonoTime chosen_at_, heard_at_, acknowledged_at_, sealed_at_;
  std::deque<Awaited> awaited_;
  Piece piece_;            // that is being filled
  int64_t sealed_ms_ = 0;  // `complete_ms` of the one before
  uint64_t piece_bytes_ = kMaxPieceBytes, reserve_ = 0;
  bool begun_ = false, open_ = false;
  bool stalled_ = false;  // the source has sent all that it has, and that is too old
};

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_SERVER_RECORDER_H_
