// A table of the differences between supported RabbitMQ versions: functions to call, features and metric
// names. The version comes from the node (rabbit_misc:version/0) and is never guessed.
//
// Errors: kInvalidArgument (not a version), kFailedPrecondition (too old; lists the supported versions).
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_TRAITS_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_TRAITS_H_

#include <compare>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::rabbitmq {

struct Version {
  int major = 0;
  int minor = 0;
  int patch = 0;
  friend auto operator<=>(const Version&, const Version&) = default;
  std::string ToString() const;
};
// "3.10.8", "4.1.0-rc.1+5": what follows the third number does not count.
absl::StatusOr<Version> ParseVersion(absl::string_view text);

// A function of the node: module and name. Null: that version has none.
struct Function {
  const char* module = nullptr;
  const char* name = nullptr;
  bool exists() const { return module != nullptr; }
};

// Where the cluster's metadata may be kept.
enum class MetadataStore { kMnesia, kEither, kKhepri };

struct Traits {
  int major = 0;
  int minor = 0;
  MetadataStore store = MetadataStore::kMnesia;
  Function members;                    // () -> [Node]
  Function running_members;            // () -> [Node]
  Function disc_members;               // (disc) -> [Node]; none: all members keep the metadata on disk
  Function partitions;                 // () -> [Node]; none: partitions do not persist
  Function cluster_status;             // () -> {All, Disc, RunningAtShutdown} from the node's files
  Function quorum_critical;            // () -> [#{<<"readable_name">> => ...}]
  Function forget;                     // (Node, false) -> ok | {error, _}
  Function force_boot;                 // () -> ok, Mnesia only: the next boot skips peers
  bool add_member_promotable = false;  // rabbit_quorum_queue:add_member/5 takes `promotable`
  // `forget` deletes every stream whose recorded leader is that node, including all replicas.
  bool forget_takes_streams = false;
};

// The traits of that version's series. A version newer than the table gets the newest row and sets *assumed,
// which may be null.
absl::StatusOr<Traits> TraitsOf(const Version& version, bool* assumed = nullptr);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_TRAITS_H_
