// Rows sync.*: which standbys acknowledge writes, in the database and in the record (rules S1-S4).
#include "lib/election/rows_internal.h"

namespace mainstay::election {

static bool MayChangeSyncSet(const Context& c) {
  const State& s = c.s;
  return c.set().database && Permitted(s, c.now) && ViewMine(s) && EngineIdle(s) && StoreIdle(s) &&
         !s.must_read && !s.writes.sync_uncertain && c.now >= s.engine_retry && s.open_epoch != 0 &&
         !s.shutdown && s.db.state == DbState::kRunning && !s.standby_leader;
}

bool SyncReapply(const Context& c) {
  return MayChangeSyncSet(c) &&
         c.s.applied_key != SyncKey(c.set().self.name, c.s.view->epoch, c.s.applied, c.s.view->members);
}

static void StartSetSync(Context& c, SyncNames names) {
  EngineRequest op;
  op.op = EngineOp::kSetSync;
  op.epoch = c.s.view->epoch;
  op.sync = std::move(names);
  op.peers = SyncPeers(c.s);
  StartEngine(c, std::move(op));
}

void ActSyncReapply(Context& c) { StartSetSync(c, c.s.applied); }

bool SyncDatabase(const Context& c) {
  return MayChangeSyncSet(c) && NextSyncStep(c.s, c.now).kind == SyncStep::kDatabase;
}

static std::string NamesText(const std::vector<Name>& names) {
  std::string out;
  for (const Name& n : names) out += (out.empty() ? "" : ",") + n;
  return out.empty() ? "nobody" : out;
}

void ActSyncDatabase(Context& c) {
  SyncStep step = NextSyncStep(c.s, c.now);
  c.facts = "acknowledge: " + std::to_string(step.names.k) + " of " + NamesText(step.names.names);
  StartSetSync(c, std::move(step.names));
}

bool SyncRecord(const Context& c) {
  return MayChangeSyncSet(c) && !SyncReapply(c) && NextSyncStep(c.s, c.now).kind == SyncStep::kRecord;
}

void ActSyncRecord(Context& c) {
  SyncStep step = NextSyncStep(c.s, c.now);
  Record r = NextRecord(c);
  r.voters = std::move(step.voters);
  r.freeze = step.freeze;
  r.durability = step.durability;
  if (r.start) r.start->covered = true;  // S3
  if (r.voters.empty() || VotersSettled(c.s, r)) EndTermStart(c.s, &r);
  c.facts = "voters " + NamesText(r.voters) + ", freeze " + std::to_string(r.freeze) + ", durability " +
            ToString(r.durability);
  Write(c, std::move(r), Purpose::kRenew);
}

bool SyncSettled(const Context& c) {
  return MayChangeSyncSet(c) && c.s.view->start && MayWrite(c) && VotersSettled(c.s, *c.s.view);
}

void ActSyncSettled(Context& c) {
  Record r = NextRecord(c);
  EndTermStart(c.s, &r);
  Write(c, std::move(r), Purpose::kRenew);
}

}  // namespace mainstay::election
