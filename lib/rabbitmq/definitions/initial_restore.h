// Imports a backup into a new cluster, once.
//
// The member that creates the cluster leaves a note on its volume first, and turns it into a global parameter
// of the broker. That record is replicated and lasts as long as the definitions do. So any leader can go on
// with the restore, and neither a restart nor a lost volume repeats it.
//
// Calls block. Errors: those of Declarer.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_INITIAL_RESTORE_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_INITIAL_RESTORE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

struct RestoreRecord {
  // kIncomplete: it has ended, but the broker refused some objects.
  enum State : uint8_t { kNone, kPending, kFailed, kDone, kIncomplete, kAbandoned };
  State state = kNone;
  std::string sentence;
  bool unfinished() const { return state == kPending || state == kFailed; }
  friend bool operator==(const RestoreRecord&, const RestoreRecord&) = default;
};
std::string EncodeRestoreRecord(const RestoreRecord& record, absl::string_view cluster_id);
// kNone for another cluster's record, which `rabbitmqctl import_definitions` may bring along.
RestoreRecord DecodeRestoreRecord(absl::string_view text, absl::string_view cluster_id);

struct FetchedBackup {
  std::string name;  // for messages
  std::string text;
};

struct InitialRestore {
  std::string node;
  std::string note_file;
  bool wanted = true;                                    // false: an unfinished restore is given up
  std::string own_user;                                  // is not imported
  std::function<absl::StatusOr<FetchedBackup>()> fetch;  // empty: this member does not import now
};
absl::StatusOr<RestoreRecord> ReadRestoreRecord(erlang::Caller* caller, const std::string& cluster_id);

// Takes the next step, if there is one. An import that fails is recorded, and is no error.
absl::StatusOr<RestoreRecord> AdvanceRestore(erlang::Caller* caller, const InitialRestore& restore);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_INITIAL_RESTORE_H_
