#include "lib/backup/redis/server/time_marker.h"

#include <chrono>
#include <vector>

#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/redis/info/names.h"

namespace mainstay::backup::redis {
namespace {

// The time is the server's: a command may run between the agent's look at a clock and the mark. The script
// returns it, and the offset before the mark.
constexpr char kMarkScript[] = R"(local info = redis.call('INFO', 'replication', 'keyspace')
if not string.find(info, 'role:master', 1, true) then return {} end
local keys, expiring, ttl = 0, 0, 0
for k, e, t in string.gmatch(info, ':keys=(%d+),expires=(%d+),avg_ttl=(%d+)') do
  keys, expiring, ttl = keys + k, expiring + e, ttl + e * math.min(t, 1e12)
end
local now = redis.call('TIME')
local ms = now[1] * 1000 + math.ceil(now[2] / 1000)
redis.call('SPUBLISH', ARGV[1], string.format('%013.0f %s %011.0f %011.0f %013.0f', ms, ARGV[2], keys, expiring, ttl / math.max(expiring, 1)))
return {ms, tonumber(string.match(info, 'master_repl_offset:(%d+)'))})";

// In the stream. No write is as short as a PING.
constexpr uint64_t kMarkBytes = 98, kPingBytes = 14;
constexpr Duration kIdentifyInterval = std::chrono::seconds(2);
constexpr Duration kUnmarked = std::chrono::seconds(1);
constexpr Duration kMarkTimeout = std::chrono::seconds(30);  // a busy server takes no other writes either

}  // namespace

PrimaryState TimeMarker::state() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return state_;
}

void TimeMarker::Leave() {
  connection_.Close();
  const std::lock_guard<std::mutex> lock(mutex_);
  state_ = {};
}

absl::Status TimeMarker::Identify(MonoTime deadline) {
  if (!connection_.open())
    MAINSTAY_RETURN_IF_ERROR(LogIn(own_, engine::redis::kAgentUser, deadline, &connection_));
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Info info, FetchInfo(&connection_, deadline));
  const engine::redis::ReplicationFacts& r = *info.replication;
  if (r.role != engine::redis::Role::kPrimary) return absl::UnavailableError("the server is no primary");
  identified_at_ = BootClock().Now();
  const std::lock_guard<std::mutex> lock(mutex_);
  if (state_.origin.id != r.replid) {
    state_ = {.origin = {.id = r.replid, .created_ms = UnixMillis(), .server = KindOf(info)},
              .run_id = info.server->run_id};
    ticked_at_ = MonoTime();
    if (r.second_offset > 0) {
      state_.origin.parent = r.replid2;
      state_.origin.fork = static_cast<uint64_t>(r.second_offset - 1);
    }
  }
  state_.replication = r;
  state_.used_memory = static_cast<uint64_t>(info.memory->used);
  return absl::OkStatus();
}

absl::Status TimeMarker::Mark(MonoTime deadline) {
  int64_t complete_ms = UnixMillis();
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Reply reply, connection_.Call({"ROLE"}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::RoleFacts role, ParseRole(reply));
  if (role.role != engine::redis::Role::kPrimary) return absl::UnavailableError("the server is no primary");
  const auto offset = static_cast<uint64_t>(role.offset);
  uint64_t marked = state_.marked;
  if (marked != 0 && (offset == quiet_offset_ || offset == quiet_offset_ + kPingBytes)) {
    quiet_offset_ = offset;
  } else {
    const char* resumed = BootClock().Now() > ticked_at_ + kUnmarked ? "1" : "0";
    MAINSTAY_ASSIGN_OR_RETURN(
        const std::vector<engine::redis::Reply> replies,
        connection_.CallAll({{"EVAL", kMarkScript, "0", engine::redis::kTimeChannel, resumed}, {"ROLE"}},
                            deadline));
    MAINSTAY_RETURN_IF_ERROR(ToStatus(replies[0]));
    MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::RoleFacts after, ParseRole(replies[1]));
    if (replies[0].items.size() != 2 || after.role != role.role)
      return absl::UnavailableError("the server is no primary");
    complete_ms = replies[0].items[0].integer;
    quiet_offset_ = static_cast<uint64_t>(replies[0].items[1].integer) + kMarkBytes;
    marked = static_cast<uint64_t>(after.offset);  // a SELECT may have preceded the mark
  }
  ticked_at_ = BootClock().Now();
  const std::lock_guard<std::mutex> lock(mutex_);
  if (std::exchange(state_.marked, marked) != marked) state_.marked_at = ticked_at_;
  state_.complete_ms = complete_ms;
  return absl::OkStatus();
}

absl::Status TimeMarker::Tick() {
  const MonoTime now = BootClock().Now(), deadline = now + kMarkTimeout;
  absl::Status status;
  // With its first replica a server gets a backlog, and another replication id.
  if (!connection_.open() || !state_.replication.backlog_active || now >= identified_at_ + kIdentifyInterval)
    status = Identify(deadline);
  if (status.ok() && state_.replication.backlog_active && HasUsableStream(state_.origin.server))
    status = Mark(deadline);
  if (!status.ok()) identified_at_ = MonoTime();
  return status;
}

}  // namespace mainstay::backup::redis
