// A candidate in the middle of a takeover, and the answers that it gets.
#ifndef MAINSTAY_TEST_UNIT_ELECTION_TAKEOVER_TESTING_H_
#define MAINSTAY_TEST_UNIT_ELECTION_TAKEOVER_TESTING_H_

#include "test/unit/election/core_testing.h"

namespace mainstay::election {

inline void Prefer(State* s, const Name& name, int32_t priority) {
  Peer p;
  p.report.name = p.report.self.name = name;
  p.report.self.priority = priority;
  p.at = kNow;
  s->peers = {p};
}

// Member b of a, b and c, asking for frozen positions since a gave the lock up; c has not answered yet.
inline State Candidate(Durability durability) {
  auto set = std::make_shared<Settings>();
  set->cluster = "pg";
  set->identity = "b_1_x";
  set->self.name = "b";
  set->durability = durability;
  Record r;
  r.cluster = "pg";
  r.cluster_id = "7300000000000000001";
  r.holder_name = "a";
  r.epoch = r.base = 4;
  r.lease = set->lease;
  r.durability = durability;
  r.members = {{"a", "", "", "", "", 100, false},
               {"b", "", "", "", "", 100, false},
               {"c", "", "", "", "", 100, false}};
  if (durability != Durability::kAsync) r.voters = {"b", "c"}, r.freeze = 2;
  r.release.released = true;
  r.release.from = "a";
  State s = Start(set, PersistentState{}, kNow - std::chrono::seconds(30));
  s.memory.lineage = 4;
  s.memory.promised = s.memory.max_epoch = 5;
  s.memory.record_epoch = 4;
  s.memory.cluster_id = r.cluster_id;
  s.memory.known = {"a", "b", "c"};
  s.saved = s.memory;
  s.lock = LockView::kPresent;
  s.version = "7";
  s.view = std::make_shared<const Record>(r);
  s.seen_at = s.read_at = kNow - std::chrono::seconds(1);
  s.must_read = false;
  s.db_known = true;
  s.db.state = DbState::kRunning;
  s.db.system_id = r.cluster_id;
  s.phase = Phase::kFreezing;
  s.frozen = true;
  s.frozen_at = Position{4, 1000, 1};
  s.attempt.ask = 9;
  s.attempt.epoch = 5;
  s.attempt.cause = Cause::kReleased;
  s.attempt.version = "7";
  s.attempt.started = kNow - std::chrono::milliseconds(100);
  s.attempt.self_frozen = true;
  s.attempt.asked = 1;
  Prefer(&s, "c", 100);
  return s;
}

inline FreezeAnswered Frozen(uint64_t offset, uint64_t to_replay = 0) {
  FreezeAnswered a;
  a.ask = 9;
  a.from = "c";
  a.epoch = a.promised = 5;
  a.frozen = true;
  a.position = Position{4, offset, 1};
  a.to_replay = to_replay;
  return a;
}

}  // namespace mainstay::election

#endif  // MAINSTAY_TEST_UNIT_ELECTION_TAKEOVER_TESTING_H_
