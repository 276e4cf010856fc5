// Records which replication offset the AOF and dump.rdb have reached, for the election after a restart.
#include "lib/base/log.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {
namespace {

using std::chrono::seconds;

constexpr Duration kFloorAge =
    seconds(5);  // what was acknowledged so long ago is in the files (everysec, twice)
constexpr Duration kFloorIdle = seconds(60);
constexpr uint64_t kFloorStep = 4096;

}  // namespace

// A note that is not kept is an older one: less is claimed after a restart than there is.
void RedisEngine::Keep(const DataState& next) {
  if (const absl::Status kept = SaveDataState(next); !kept.ok())
    Log(LogLevel::kWarn, "redis", "the data's position could not be saved", {{"error", kept}});
}

AofAge RedisEngine::AgeOfFiles(const Info& info) {
  return AgeOfAof(info.persistence.value_or(PersistenceFacts{}), [&] {
    const AofFiles files = ReadAofFiles(options_.data_dir, AofName(ActiveSettings()));
    return files.state != FileState::kWhole || files.outdated;
  });
}

void RedisEngine::NoteFiles(const Info& info, DataState* next) {
  const AofAge age = AgeOfFiles(info);
  if (age != AofAge::kUnknown) next->aof_age = age;
  if (age != AofAge::kCurrent || !info.replication.has_value()) return;
  next->aof_reach = {next->term, ToPosition(info.replication->offset)};
  next->aof = MarkAof(options_.data_dir);
}

void RedisEngine::KeepReachOfFiles(const Info& info) {
  DataState next = data_;
  // At once: the data in memory may have just been replaced, or the file of new ones be complete.
  if (const AofAge age = AgeOfFiles(info); age != AofAge::kUnknown && age != data_.aof_age) {
    NoteFiles(info, &next);
    aof_seen_.reset();
  }
  // The dump.rdb of a primary that has had no replica tells nothing. It has what was there before the save.
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  if (info.replication->role == Role::kPrimary && !info.replication->backlog_active &&
      !facts.bgsave_running) {
    if (before_save_.has_value() && before_save_->first != facts.last_save)
      next.rdb_reach = before_save_->second;
    before_save_ = {facts.last_save, Reach{data_.term, ToPosition(info.replication->offset)}};
  }
  // Whether an empty server lost its data is told by this: who flushes a cache must not wait to lose power. (A
  // queue is empty now and then: once a second will do.)
  const ReplicationFacts& r = *info.replication;
  const bool keys = info.keys.value_or(0) > 0;
  const bool in_step = r.role == Role::kPrimary || (r.link_up && !r.syncing);
  if (keys != next.keys && in_step && BootClock().Now() - keys_noted_at_ > seconds(1)) {
    next.keys = floor_keys_ = keys;
    keys_noted_at_ = BootClock().Now();
  }
  Keep(next);
}

// An append-only file does not tell how far it reaches. What
// was reached a while ago is in it: noted now and then.
void RedisEngine::KeepFloor(const Info& info) {
  KeepReachOfFiles(info);
  const MonoTime now = BootClock().Now();
  const uint64_t at = ToPosition(info.replication->offset);
  const bool keys = info.keys.value_or(0) > 0;
  if (now - floor_seen_at_ < kFloorAge) return;
  const bool first = floor_seen_at_.is_past();
  const Duration age = now - floor_seen_at_;
  const bool moved = floor_seen_ >= data_.floor + kFloorStep || floor_keys_ != data_.keys ||
                     (floor_seen_ != data_.floor && age > kFloorIdle);
  if (!first && moved) {
    DataState next = data_;
    next.floor = floor_seen_;
    const bool synced = info.persistence.value_or(PersistenceFacts{}).aof_pending_fsync == 0;
    if (aof_seen_.has_value() && data_.aof_age == AofAge::kCurrent && synced) {
      next.aof_reach = {data_.term, floor_seen_};
      next.aof = *aof_seen_;
      next.copy_reach = {};
      next.copy = {};
    }
    next.floor_ms = floor_seen_ms_;
    next.keys = floor_keys_;
    Keep(next);
  } else if (!first && floor_seen_ != data_.floor) {
    return;  // the same moment gets older
  }
  floor_seen_ = at;
  aof_seen_.reset();
  if (AgeOfFiles(info) == AofAge::kCurrent) aof_seen_ = MarkAof(options_.data_dir);
  floor_seen_ms_ = UnixMillis();
  floor_keys_ = keys;
  floor_seen_at_ = now;
}

// Only after a write: a server in which nothing changes has nothing to save either.
void RedisEngine::KeepMarks(const Info& info, MonoTime deadline) {
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  const int64_t changes = facts.changes_since_save;
  const bool ours = info.server.has_value() && info.server->run_id == data_.run_id && data_.following == 0;
  if (!ours || !facts.aof || changes == 0 || changes == changes_at_mark_) return;
  const auto reply = probe_.Call(MarkPosition(data_.epoch), deadline);
  constexpr int kOwnChanges = 2;  // SET and DEL
  if (reply.ok()) changes_at_mark_ = changes + kOwnChanges;
  // Its users are of an agent that wrote no marks.
  if (RedisCode(reply.status()) == "NOPERM")
    static_cast<void>(Ask({"ACL", "SETUSER", kAgentUser, "+eval", "+set"}, deadline));
}

}  // namespace mainstay::engine::redis
