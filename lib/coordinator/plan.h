// Plans: what is done to a cluster in several steps. Made out of a request and what is known of the cluster;
// then looked at again and again until it has ended. A plan can be taken up by another coordinator at any
// point: each step may be repeated, because a question to an agent carries an id made of plan and step, and
// agents do a thing once per id.
//
//   MAINSTAY_ASSIGN_OR_RETURN(v1::Plan plan, MakePlan(ask, fleet.Now(key, now), wall));
//   PlanRun run(plan);
//   for (;;) {
//     Next next = run.Advance(fleet.Now(key, now), now);
//     ... kAsk: record run.plan(), ask the agent, run.Answered(...)
//   }
//
// Pure: time comes in with each call. Not thread-safe.
#ifndef MAINSTAY_LIB_COORDINATOR_PLAN_H_
#define MAINSTAY_LIB_COORDINATOR_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/coordinator/fleet.h"
#include "lib/rpc/port/port.h"
#include "mainstay/v1/cluster.pb.h"

namespace mainstay::coordinator {

inline constexpr size_t kMaxPlanId = 56;                               // a step's id is longer by its number
inline constexpr size_t kMaxReason = 256;                              // bytes
inline constexpr Duration kAskPatience = std::chrono::seconds(60);     // for an agent's answer
inline constexpr Duration kLeaderPatience = std::chrono::seconds(60);  // for a new leader
inline constexpr Duration kMemberPatience = std::chrono::minutes(10);  // for a member that comes back
inline constexpr Duration kSyncPatience = std::chrono::minutes(5);     // for the sync set
inline constexpr Duration kSwapPatience = std::chrono::minutes(10);    // until restored data are in place
inline constexpr Duration kJobPatience = std::chrono::hours(24 * 7);   // for a backup, or restored data

using rpc::AdminVerb;
// The coordinator's method for it: "Switchover", "Reinitialize"; null: it has none.
const char* MethodOf(AdminVerb verb);
// The verb of Plan.verb and Step.verb; false: not known to this release.
bool ParseMethod(const std::string& text, AdminVerb* out);

// A request for a change, whatever its message.
struct PlanRequest {
  AdminVerb verb = AdminVerb::kPause;
  v1::ChangeMeta meta;
  std::string target;                // of kSwitchover and kFailover
  std::vector<std::string> members;  // of those that act on members; empty: all (kRestart, kReload)
  bool accept_loss = false;
  bool pending_only = false;
  bool in_place = false;
  int64_t at_unix_ms = 0;  // of kSwitchover: not before; 0: now
  int64_t restore_ms = 0;  // of kPrepareRestore: the data go back to this time
  std::string backup;      // of kPrepareRestore: from this one; "" : the best
  std::string actor;
};

// Of a plan that another coordinator may have to finish; the others are one question that either was asked or
// not, or a backup: its agent knows it by its id.
bool IsRecorded(const v1::Plan& plan);
bool HasEnded(v1::StepState state);

// Errors: kInvalidArgument the request, kNotFound a member, kFailedPrecondition the cluster is not as
// expected, its engine cannot, or an agent that is needed is not heard of.
absl::StatusOr<v1::Plan> MakePlan(const PlanRequest& ask, const ClusterNow& cluster, int64_t unix_ms);
// Parts of it: the id and reason of a request; whether the cluster is what the caller believes.
absl::Status CheckMeta(const v1::ChangeMeta& meta);
absl::Status CheckExpected(const v1::ChangeMeta& meta, const ClusterNow& cluster);

// "primary", or "leader" for RabbitMQ, which has no primary.
const char* LeaderWord(const ClusterNow& cluster);
// "primary a, epoch 5" or "no primary, epoch 5".
std::string LeaderAndEpoch(const ClusterNow& cluster);

// ---- a switchover at a time ----

inline constexpr int64_t kFurthestMs = int64_t{30} * 24 * 3600 * 1000;
inline constexpr int64_t kLatestMs = int64_t{10} * 60 * 1000;  // after its time it is not done any more

// Ahead, and not too far. kInvalidArgument otherwise.
absl::Status CheckTime(int64_t at_unix_ms, int64_t unix_ms);
bool WaitsForItsTime(const v1::Plan& plan);
// Looks at a plan that waits for its time. False: it waits on (its step may say for what). True: it is to be
// run from here on, planned again for the cluster as it is now, or it has ended.
bool TimeHasCome(v1::Plan* plan, const ClusterNow& cluster, int64_t unix_ms);

// A question to an agent.
struct Question {
  std::string address;
  std::string member;
  rpc::AdminCommand command;  // its deadline and peer are left to whoever asks
  rpc::Expectation expected;
};

struct Next {
  enum class Kind : uint8_t {
    kAsk,    // record the plan, then ask `question`, then Answered
    kWait,   // look again soon
    kEnded,  // record the plan; it is over
  };
  Kind kind = Kind::kWait;
  Question question;
};

class PlanRun {
 public:
  explicit PlanRun(v1::Plan plan) : plan_(std::move(plan)) {}
  const v1::Plan& plan() const { return plan_; }

  Next Advance(const ClusterNow& cluster, MonoTime now);
  // The answer to the last question; an error: it could not be asked, or nothing is known of what it did.
  void Answered(const absl::StatusOr<rpc::AdminAnswer>& answer, MonoTime now);
  // Ends it now.
  void Fail(const std::string& why);
  // False: it is past what can be ended.
  bool Cancel(const std::string& by);
  // Of a plan that was cancelled or has failed: ends what an agent may still do for it.
  std::optional<Question> EndJob(const ClusterNow& cluster) const;

 private:
  v1::Step* Current();
  Next Begin(v1::Step* step, const ClusterNow& cluster, MonoTime now);
  Next Asking(v1::Step* step, const ClusterNow& cluster, MonoTime now);
  Next Waiting(v1::Step* step, const ClusterNow& cluster, MonoTime now);
  Next Following(v1::Step* step, const ClusterNow& cluster, MonoTime now);
  std::string IdOf(int step) const;
  Next End(v1::StepState state, const std::string& message);
  void Finish(v1::Step* step, v1::StepState state, const std::string& message);
  bool RolledBack(const ClusterNow& cluster, MonoTime now);
  Question QuestionOf(const v1::Step& step, const Member& member) const;

  v1::Plan plan_;
  MonoTime began_;          // of the step that runs, by this coordinator; the distant past: not begun here
  bool asking_ = false;     // a question is under way
  MonoTime ask_again_;      // not before
  MonoTime gone_since_;     // of a switchover: the old leader goes on and knows of no request any more
  MonoTime answered_at_;    // of the last question
  MonoTime unheard_since_;  // nobody tells of the job that is waited for
  bool job_ended_ = false;
};

// ---- what a client is told ----

// A plan and how its cluster stands.
struct PlanStatus {
  v1::Plan plan;
  std::string leader;
  int64_t epoch = 0;
  bool dry_run = false;  // nothing is done: the plan is told and that is its end
};
// The events that lead from `before` (null: nothing was told
// yet) to `now`; the last one is the end when it ended.
std::vector<v1::Progress> Events(const v1::Plan* before, const PlanStatus& now);

// ---- the record: one document beside the cluster's lock ----

inline constexpr size_t kMaxEndedPlans = 8;  // ended ones, the newest
inline constexpr size_t kMaxPlansBytes = 128 * 1024;

// At most one that runs and one that waits for its time, then the newest of those that have, newest first.
std::string EncodePlans(const std::vector<v1::Plan>& plans);
// kDataLoss: what is wrong, and the remedy. Never guesses.
absl::StatusOr<std::vector<v1::Plan>> DecodePlans(const std::string& text);

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_PLAN_H_
