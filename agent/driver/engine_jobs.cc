// The database operations (bootstrap, follow, promote, stop, ...) that EngineRunner runs: their names,
// timeouts, side effects and execution.
#include <string>
#include <utility>

#include "agent/driver/engine_runner.h"

namespace mainstay::agent {

using election::EngineDone;
using election::EngineOp;

const char* ToString(EngineOp op) {
  switch (op) {
    case EngineOp::kBootstrap:
      return "found";
    case EngineOp::kFollow:
      return "follow";
    case EngineOp::kFreeze:
      return "freeze";
    case EngineOp::kPromote:
      return "promote";
    case EngineOp::kReopen:
      return "reopen";
    case EngineOp::kSetSync:
      return "set_sync";
    case EngineOp::kStop:
      return "stop";
    case EngineOp::kKill:
      return "kill";
    case EngineOp::kCheckpoint:
      return "checkpoint";
    case EngineOp::kRemember:
      return "remember";
    case EngineOp::kLeadStandbys:
      return "lead_standbys";
    case EngineOp::kFollowSource:
      return "follow_source";
    case EngineOp::kAskSource:
      return "ask_source";
    case EngineOp::kUpgrade:
      return "upgrade";
    case EngineOp::kSwapUpgraded:
      return "swap_upgraded";
  }
  return "?";
}

Duration EngineDeadlines::Of(EngineOp op) const {
  switch (op) {
    case EngineOp::kBootstrap:
      return found;
    case EngineOp::kFollow:
    case EngineOp::kLeadStandbys:
    case EngineOp::kFollowSource:
    case EngineOp::kUpgrade:
      return follow;
    case EngineOp::kAskSource:
      return ask_source;
    case EngineOp::kFreeze:
      return freeze;
    case EngineOp::kPromote:
      return promote;
    case EngineOp::kReopen:
    case EngineOp::kSwapUpgraded:
      return reopen;
    case EngineOp::kSetSync:
      return set_sync;
    case EngineOp::kStop:
      return stop;
    case EngineOp::kKill:
      return kill;
    case EngineOp::kCheckpoint:
      return checkpoint;
    case EngineOp::kRemember:
      return remember;
  }
  return remember;
}

// Whether neither safety nor a failover needs the operation at once.
bool EngineRunner::IsRoutine(const election::EngineRequest& op, const election::EngineRequest& last_follow) {
  switch (op.op) {
    case EngineOp::kFollow:
      // A member that cannot start repeats this until somebody repairs it. A new primary waits for the first.
      return op.epoch == last_follow.epoch && op.leader.name == last_follow.leader.name;
    case EngineOp::kRemember:
    case EngineOp::kSetSync:
    case EngineOp::kCheckpoint:
    case EngineOp::kLeadStandbys:
    case EngineOp::kFollowSource:
    case EngineOp::kAskSource:
      return true;
    case EngineOp::kBootstrap:
    case EngineOp::kFreeze:
    case EngineOp::kPromote:
    case EngineOp::kReopen:
    case EngineOp::kStop:
    case EngineOp::kKill:
    case EngineOp::kUpgrade:
    case EngineOp::kSwapUpgraded:
      return false;
  }
  return false;
}

// Whether the job writes files beside a database that goes on serving.
bool EngineRunner::WritesFiles(const Job& job) {
  if (job.kind == Kind::kTask) return job.task == EngineTask::kReload;
  return job.kind == Kind::kOp && (job.op.op == EngineOp::kSetSync || job.op.op == EngineOp::kRemember);
}

// Whether the job may stop the database on purpose.
bool EngineRunner::ExpectsExit(const Job& job) {
  if (job.kind == Kind::kTask) return job.task == EngineTask::kRestart || job.task == EngineTask::kReinit;
  if (job.kind != Kind::kOp) return false;
  switch (job.op.op) {
    case EngineOp::kBootstrap:
    case EngineOp::kFollow:
    case EngineOp::kLeadStandbys:
    case EngineOp::kFollowSource:
    case EngineOp::kReopen:
    case EngineOp::kStop:
    case EngineOp::kKill:
    case EngineOp::kUpgrade:
    case EngineOp::kSwapUpgraded:
      return true;
    case EngineOp::kFreeze:
    case EngineOp::kPromote:
    case EngineOp::kSetSync:
    case EngineOp::kCheckpoint:
    case EngineOp::kRemember:
    case EngineOp::kAskSource:
      return false;
  }
  return false;
}

// Whether the job may start the database at any moment, regardless of its last known state.
bool EngineRunner::MayStart(const Job& job) {
  if (job.kind == Kind::kTask) return job.task == EngineTask::kRestart || job.task == EngineTask::kReinit;
  if (job.kind != Kind::kOp) return false;
  switch (job.op.op) {
    case EngineOp::kBootstrap:
    case EngineOp::kFollow:
    case EngineOp::kLeadStandbys:
    case EngineOp::kFollowSource:
    case EngineOp::kFreeze:
    case EngineOp::kPromote:
    case EngineOp::kReopen:
      return true;
    case EngineOp::kSetSync:
    case EngineOp::kStop:
    case EngineOp::kKill:
    case EngineOp::kCheckpoint:
    case EngineOp::kRemember:
    case EngineOp::kAskSource:
    case EngineOp::kUpgrade:
    case EngineOp::kSwapUpgraded:
      return false;
  }
  return true;
}

EngineRunner::Outcome EngineRunner::Execute(engine::Engine* engine, const Job& job) {
  Outcome out;
  switch (job.kind) {
    case Kind::kProbe:
      out.report = engine->Probe(job.deadline);
      break;
    case Kind::kOp:
      ExecuteOp(engine, job, &out);
      break;
    case Kind::kTask:
      switch (job.task) {
        case EngineTask::kReload:
          out.status = engine->Reload(job.deadline);
          break;
        case EngineTask::kRestart:
          out.status = engine->Restart(job.deadline);
          break;
        case EngineTask::kReinit:
          out.status = engine->Reinit(job.deadline);
          break;
        case EngineTask::kFindRestored:
          out.status = engine->FindRestored(job.prepared_by, job.deadline);
          break;
      }
      break;
  }
  return out;
}

static absl::Status TakeEnd(const absl::StatusOr<engine::LogEnd>& result, EngineDone* done) {
  if (!result.ok()) {
    done->to_replay = engine::LeftToReplay(result.status());
    return result.status();
  }
  done->offset = result->offset;
  done->timeline = result->timeline;
  done->complete = result->complete;
  done->term = result->term;
  done->to_replay = result->to_replay;
  return absl::OkStatus();
}

void EngineRunner::ExecuteOp(engine::Engine* engine, const Job& job, Outcome* out) {
  const election::EngineRequest& op = job.op;
  EngineDone& done = out->done;
  done.id = op.id;
  done.op = op.op;
  const auto end = [&](const absl::StatusOr<engine::LogEnd>& result) {
    out->status = TakeEnd(result, &done);
  };
  const auto made = [&](absl::StatusOr<std::string> system_id) {
    out->status = system_id.status();
    if (system_id.ok()) done.system_id = *std::move(system_id);
  };
  switch (op.op) {
    case EngineOp::kBootstrap:
      made(op.site.following ? engine->CloneSource(op, job.deadline) : engine->Bootstrap(job.deadline));
      break;
    case EngineOp::kFollow:
      out->status = op.former_data ? engine->FollowUpgraded(op, job.deadline)
                    : op.keep_diverged
                        ? engine->FollowKeeping(op.leader, op.epoch, job.cluster_id, job.deadline)
                        : engine->Follow(op.leader, op.epoch, job.cluster_id, job.deadline);
      break;
    case EngineOp::kUpgrade:
      made(engine->Upgrade(job.deadline));
      break;
    case EngineOp::kSwapUpgraded:
      out->status = engine->SwapUpgraded(op, job.deadline);
      break;
    case EngineOp::kFreeze:
      end(engine->Freeze(op.memory, job.deadline));
      break;
    case EngineOp::kPromote:
      end(engine->Promote(op, job.deadline));
      break;
    case EngineOp::kReopen:
      end(engine->Reopen(op, job.deadline));
      break;
    case EngineOp::kSetSync:
      end(engine->SetSync(op, job.deadline));
      break;
    case EngineOp::kStop:
      end(engine->Stop(job.deadline));
      break;
    case EngineOp::kKill:
      out->status = engine->Kill(job.deadline);
      break;
    case EngineOp::kCheckpoint:
      out->status = engine->Checkpoint(job.deadline);
      done.refused = absl::IsAborted(out->status);
      break;
    case EngineOp::kRemember:
      out->status = engine->SavePersistentState(op.memory);
      break;
    case EngineOp::kLeadStandbys:
      end(engine->LeadStandbys(op, job.deadline));
      break;
    case EngineOp::kFollowSource:
      out->status = engine->FollowSource(op, &done.findings, job.deadline);
      break;
    case EngineOp::kAskSource:
      out->status = engine->AskSource(op, &done.findings, job.deadline);
      break;
  }
  done.ok = out->status.ok();
  if (!done.ok) done.detail = std::string(out->status.message());
}

}  // namespace mainstay::agent
