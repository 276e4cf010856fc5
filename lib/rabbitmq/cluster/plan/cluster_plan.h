// The persistent state of RabbitMQ maintenance: members, bootstrap, repair, removal and the restart token. It
// ensures that a cluster is bootstrapped once, a disk is repaired once, and Mainstay never stops two nodes at
// a time. It is one document next to the lock; only the maintenance leader writes it, by compare-and-swap.
//
// Each step is recorded before it is executed and is idempotent, so a new leader can resume after a crash.
// `epoch` is the writer's: a former leader that reads a higher one stops.
//
// Errors: Decode says what is wrong (kDataLoss: field, value, remedy) and never guesses.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_CLUSTER_PLAN_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_CLUSTER_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::rabbitmq::cluster {

inline constexpr size_t kMaxClusterPlanBytes = 128 * 1024;
inline constexpr size_t kMaxForgotten = 32;

enum class MemberState : uint8_t {
  kJoining,  // may start blank and join; nothing on its disk counts yet
  kMember,
};

struct MemberEntry {
  std::string name;
  std::string node;
  std::string disk;   // the disk that its data are on; "": not known yet (the plan was rebuilt)
  std::string start;  // run of the broker that was last seen ready
  MemberState state = MemberState::kMember;
  friend bool operator==(const MemberEntry&, const MemberEntry&) = default;
};

// Bootstrap has two phases: every member must see this proposal while still blank, and only then may the seed
// node start. A member that has seen it ignores earlier proposals (other nonces, possibly deleted).
struct Bootstrap {
  std::string name, disk;
  std::string nonce;
  bool confirmed = false;
  friend bool operator==(const Bootstrap&, const Bootstrap&) = default;
};

// The steps that add a new member or one that lost its disk. Each is recorded before it is taken.
enum class RepairStep : uint8_t { kForget, kJoin, kGrow, kSync, kRebalance };
struct Repair {
  std::string name, disk;  // the member's new, blank disk
  RepairStep step = RepairStep::kForget;
  friend bool operator==(const Repair&, const Repair&) = default;
};

// The restart token: names the one member that Mainstay may take down.
enum class TokenPhase : uint8_t { kGranted, kReturned, kRebalance };
struct Token {
  std::string name, disk;
  std::string start;       // the run that may end
  std::string request_id;  // MemberFacts::request_id; "": a forced restart that heals a partition
  TokenPhase phase = TokenPhase::kGranted;
  friend bool operator==(const Token&, const Token&) = default;
};

// kDrain and kShrink alternate until the member is drained and has no replica.
enum class RemovalStep : uint8_t { kDrain, kShrink, kStop, kForget };
struct Removal {
  std::string name, disk;
  RemovalStep step = RemovalStep::kDrain;
  std::string id;            // matches MemberFacts::declined; "": begun by an older agent
  bool accept_loss = false;  // queues that only this member has may be lost
  friend bool operator==(const Removal&, const Removal&) = default;
};

// The steps of a change of ClusterPlan::tls (plan_tls.cc).
enum class TlsSwitch : uint8_t { kStop, kStart };

struct NamedDisk {
  std::string name, disk;
  friend bool operator==(const NamedDisk&, const NamedDisk&) = default;
};

struct ClusterPlan {
  int64_t epoch = 0;       // of the leader that wrote it
  std::string cluster_id;  // RabbitMQ's own; "" until the seed node is up
  std::optional<Bootstrap> bootstrap;
  std::vector<MemberEntry> members;  // sorted by name
  std::vector<NamedDisk> forgotten;  // disks of removed members, which may not rejoin; newest last
  std::optional<Repair> repair;
  std::optional<Token> token;
  std::optional<Removal> removal;
  std::optional<NamedDisk> force_boot;  // on admin request, starts without waiting for peers
  bool rebalance_due = false;           // a member returned since the last rebalance
  // Whether the brokers use TLS among themselves. Older agents drop both fields. Without the first, a broker
  // starts as it did last time, and a new one in plain text.
  std::optional<bool> tls;
  std::optional<TlsSwitch> tls_switch;

  const MemberEntry* Find(const std::string& name) const;
  MemberEntry* Find(const std::string& name);
  bool Forgotten(const std::string& name, const std::string& disk) const;
  // Whether one of two members is being removed. If its whole process exited first, the other would pause or
  // lose its majority, so at first only the RabbitMQ application is stopped (stop_app).
  bool LeavesPair() const { return removal.has_value() && members.size() == 2; }
  friend bool operator==(const ClusterPlan&, const ClusterPlan&) = default;
};

const char* ToString(RepairStep step);
const char* ToString(RemovalStep step);
const char* ToString(TokenPhase phase);

std::string EncodeClusterPlan(const ClusterPlan& cluster_plan);
absl::StatusOr<ClusterPlan> DecodeClusterPlan(absl::string_view text);

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_CLUSTER_PLAN_H_
