// Records which replication offset the AOF and dump.rdb have reached, for the election after a restart.
#include "lib/base/log.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {
namespace {

using std::chrono::seconds;

// Writes that are this old are on disk, even with appendfsync everysec and a delayed fsync.
constexpr Duration kFloorAge = seconds(5);
constexpr Duration kFloorIdle = seconds(60);
constexpr uint64_t kFloorStep = 4096;

}  // namespace

// If saving fails, the older state stays: after a restart the member claims less than it has.
void RedisEngine::Keep(const DataState& next) {
  if (const absl::Status kept = SaveDataState(next); !kept.ok())
    Log(LogLevel::kWarn, "redis", "the data's position could not be saved: check the data volume",
        {{"error", kept}});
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
  // Record a change at once: a resync may just have replaced the data, or their new AOF may be complete.
  if (const AofAge age = AgeOfFiles(info); age != AofAge::kUnknown && age != data_.aof_age) {
    NoteFiles(info, &next);
    aof_seen_.reset();
  }
  // The dump.rdb of a primary that never had a replica has no offset. It holds at least what we saw before
  // the save.
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  if (info.replication->role == Role::kPrimary && !info.replication->backlog_active &&
      !facts.bgsave_running) {
    if (before_save_.has_value() && before_save_->first != facts.last_save)
      next.rdb_reach = before_save_->second;
    before_save_ = {facts.last_save, DataPosition{data_.term, ToPosition(info.replication->offset)}};
  }
  // `keys` decides whether an empty server has lost its data, so record a flush promptly: power may fail
  // right after it. At most once a second, because a queue is empty now and then.
  const ReplicationFacts& r = *info.replication;
  const bool keys = info.keys.value_or(0) > 0;
  const bool in_step = r.role == Role::kPrimary || (r.link_up && !r.syncing);
  if (keys != next.keys && in_step && BootClock().Now() - keys_noted_at_ > seconds(1)) {
    next.keys = floor_keys_ = keys;
    keys_noted_at_ = BootClock().Now();
  }
  Keep(next);
}

// An AOF holds no replication offset. Periodically records a position that is old enough to be on disk.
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
    return;  // keep the candidate and let it age
  }
  floor_seen_ = at;
  aof_seen_.reset();
  if (AgeOfFiles(info) == AofAge::kCurrent) aof_seen_ = MarkAof(options_.data_dir);
  floor_seen_ms_ = UnixMillis();
  floor_keys_ = keys;
  floor_seen_at_ = now;
}

// Writes a position mark, but only after other writes: an idle server should have nothing to save.
void RedisEngine::KeepMarks(const Info& info, MonoTime deadline) {
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  const int64_t changes = facts.changes_since_save;
  const bool ours = IsKnownProcess(info) && data_.following == 0;
  if (!ours || !facts.aof || changes == 0 || changes == changes_at_mark_) return;
  const auto reply = probe_.Call(MarkPosition(data_.epoch), deadline);
  constexpr int kOwnChanges = 2;  // SET and DEL
  if (reply.ok()) changes_at_mark_ = changes + kOwnChanges;
}

}  // namespace mainstay::engine::redis
