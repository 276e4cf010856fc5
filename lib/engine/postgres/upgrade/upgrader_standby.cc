// A standby whose data are from before a major upgrade links its own files by the primary's kit. If they do not fit
// exactly, or the upgrade was undone, it clones.
#include <errno.h>
#include <fcntl.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"
#include "lib/engine/postgres/upgrade/limits.h"
#include "lib/engine/postgres/upgrade/upgrader.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::engine::postgres {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kKitFetchBytes = 512 << 10;

// "" at the file's end, or if there is none.
absl::StatusOr<std::string> ReadPrimarysFile(Connection* session, const char* name, uint64_t offset,
                                             size_t bytes, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows rows,
      session->Query(
          "SELECT pg_catalog.encode(pg_catalog.pg_read_binary_file($1, $2::int8, $3::int8, true), 'hex')",
          {name, std::to_string(offset), std::to_string(bytes)},
          std::min(deadline, BootClock().Now() + seconds(30))));
  return Unhex(rows.view(0, 0));
}

// Such a failure says nothing about these data.
bool MayPass(const absl::Status& status) {
  return absl::IsCancelled(status) || absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsAborted(status) || absl::IsResourceExhausted(status);
}

}  // namespace

// The record names the upgraded data a moment before they open, and strict commits wait for this member.
absl::StatusOr<PrimaryInfo> Upgrader::AwaitPrimary(const Target& target, std::unique_ptr<Connection>* session,
                                                   MonoTime deadline) {
  const MonoTime until = std::min(deadline, BootClock().Now() + seconds(5));
  for (;;) {
    absl::StatusOr<std::unique_ptr<Connection>> connected = leader_.Connect(target.member, deadline);
    if (connected.ok()) {
      *session = *std::move(connected);
      return leader_.Ask(session->get(), target, deadline);
    }
    if (!canceller_.Sleep(milliseconds(100), until).ok()) return connected.status();
  }
}

absl::Status Upgrader::FetchKit(Connection* session, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir_.Upgraded(), 0700));
  const std::string path = absl::StrCat(dir_.Upgraded(), "/", kKitName);
  const UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file.valid()) return ErrnoStatus(errno, "creating", path);
  for (uint64_t offset = 0;; offset += kKitFetchBytes) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string piece,
                              ReadPrimarysFile(session, kKitName, offset, kKitFetchBytes, deadline));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(file.get(), piece, path));
    if (piece.size() < kKitFetchBytes) return absl::OkStatus();
  }
}

absl::Status Upgrader::StopAt(const KitHeader& kit, MonoTime deadline) {
  const auto stopped_there = [&]() -> absl::Status {
    MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
    if (control.state == "shut down in recovery" && control.checkpoint == kit.checkpoint)
      return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("they are ", control.state, " at the checkpoint ", FormatLsn(control.checkpoint),
                     ", and the upgrade began at ", FormatLsn(kit.checkpoint)));
  };
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running() && stopped_there().ok()) return absl::OkStatus();
  const MonoTime until = std::min(deadline, BootClock().Now() + std::chrono::minutes(5));
  MAINSTAY_RETURN_IF_ERROR(state.running() ? postmaster_.AwaitStandby(state.starts, until)
                                           : postmaster_.StartDetached(until));
  // A client's query, or a pause, could hold up the replay.
  MAINSTAY_RETURN_IF_ERROR(control_.Sql("SELECT pg_catalog.pg_wal_replay_resume()", {}, until).status());
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OfStandby(until));
    if (at.offset < kit.end || at.offset - at.to_replay >= kit.end) break;
    MAINSTAY_RETURN_IF_ERROR(control_.EndClients(until));
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(50), until));
  }
  MAINSTAY_RETURN_IF_ERROR(control_.Sql("CHECKPOINT", {}, until).status());  // the stop has little time
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(until));
  return stopped_there();
}

// Only the primary's settings were rehearsed. If the new version refuses this member's, it takes those, as a clone does.
absl::Status Upgrader::MendSettings(Connection* session, MonoTime deadline) {
  deadline = std::min(deadline, BootClock().Now() + std::chrono::minutes(1));
  shim::ToolRequest request;
  request.tool = shim::Tool::kPostgresC;
  request.args = {"-D", dir_.Upgraded(), "-C", "port"};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult own, shim_.RunTool(request, nullptr, deadline));
  if (own.ok()) return absl::OkStatus();
  if (own.end != shim::ToolEnd::kExited)
    return absl::AbortedError(absl::StrCat("reading the settings: ", own.Describe()));
  Log(LogLevel::kWarn, "postgres",
      "the new version refuses this member's settings: taking the primary's files", {{"error", own.err}});
  for (const char* name : {"postgresql.conf", "postgresql.auto.conf"}) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                              ReadPrimarysFile(session, name, 0, kMaxConfBytes, deadline));
    MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(absl::StrCat(dir_.Upgraded(), "/", name), text, {.mode = 0600}));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult taken, shim_.RunTool(request, nullptr, deadline));
  return taken.ok() ? absl::OkStatus()
                    : absl::FailedPreconditionError(absl::StrCat("their settings are refused: ", taken.err));
}

absl::Status Upgrader::LinkOwnFiles(Connection* session, const Target& target, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const int major, dir_.Major());
  if (major > session->server_version() / 10000)
    return absl::FailedPreconditionError("the upgrade was undone");
  if (major != state.previous_major)
    return absl::FailedPreconditionError(absl::StrCat("the programs of PostgreSQL ", major, " are gone"));
  if (dir_.Has(Marker::kRewinding)) return absl::FailedPreconditionError("they are half rewound");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string head, ReadPrimarysFile(session, kKitName, 0, 256, deadline));
  if (head.empty()) return absl::FailedPreconditionError("the primary has no kit of the upgrade");
  MAINSTAY_ASSIGN_OR_RETURN(const KitHeader kit, ParseKitHeader(head));
  if (kit.former_id != dir_.SystemId().value_or("") || kit.system_id != target.cluster_id)
    return absl::FailedPreconditionError("the primary's kit is of another upgrade");
  board_.SetActivity(absl::StrCat("upgrading to PostgreSQL ", state.next_major));
  MAINSTAY_RETURN_IF_ERROR(Begin(state.next_major, deadline));
  MAINSTAY_RETURN_IF_ERROR(FetchKit(session, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t origins, PrimarysOriginLimit(session, major, deadline));
  MAINSTAY_RETURN_IF_ERROR(StopAt(kit, deadline));
  MAINSTAY_RETURN_IF_ERROR(ApplyKit(dir_.path(), dir_.Upgraded()));
  MAINSTAY_RETURN_IF_ERROR(DataDir::WriteStandbySignal(dir_.Upgraded()));
  MAINSTAY_RETURN_IF_ERROR(Finish(origins, deadline, [&] { return MendSettings(session, deadline); }));
  return Swap(deadline);
}

void Upgrader::KeepWalIfUndone(const election::PersistentState& memory, MonoTime deadline) {
  const election::Upgrade& u = memory.upgrade;
  // The freeze may come before this member has heard that its own release of the lock was written.
  const bool at_stake = !u.held.empty() || (u.step == election::Upgrade::Step::kUndone &&
                                            dir_.SystemId().value_or("") == u.former_id);
  if (!options_.keep_last_wal || !at_stake) return;
  // Only writes that an administrator gives up depend on it, and the cluster needs this member.
  if (const absl::Status kept = options_.keep_last_wal(deadline); !kept.ok())
    Log(LogLevel::kWarn, "postgres", "if the upgrade is undone, its last writes cannot be restored",
        {{"error", kept}});
}

absl::Status Upgrader::Follow(const election::EngineRequest& op, MonoTime deadline) {
  const Target target{op.leader, op.epoch, op.memory.cluster_id};
  if (dir_.Empty() || dir_.SystemId().value_or("") == target.cluster_id)  // the last probe is out of date
    return follower_.Follow({op.leader, op.epoch, target.cluster_id}, deadline);
  std::unique_ptr<Connection> session;
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryInfo facts, AwaitPrimary(target, &session, deadline));
  // The primary has refused the upgrade for those that it knew.
  for (const SlotFile& slot : SlotsOnDisk(dir_.path())) {
    if (slot.logical)
      Log(LogLevel::kWarn, "postgres", "the change of the major version drops a logical slot",
          {{"slot", slot.name}});
  }
  const absl::Status linked = LinkOwnFiles(session.get(), target, deadline);
  board_.SetActivity("");
  if (linked.ok()) {
    Log(LogLevel::kInfo, "postgres", "upgraded without a copy", {{"leader", target.member.name}});
    return follower_.Follow({op.leader, op.epoch, target.cluster_id}, deadline);
  }
  if (MayPass(linked) || dir_.SystemId().value_or("") == target.cluster_id) return linked;
  MAINSTAY_RETURN_IF_ERROR(GiveUp(deadline));
  MAINSTAY_RETURN_IF_ERROR(RemoveOtherMajor(dir_, dir_.Upgraded(), deadline));
  KeepWalIfUndone(op.memory, deadline);
  return follower_.CloneInstead(session.get(), target, facts,
                                absl::StrCat("its data have another major version: ", linked.message()),
                                deadline);
}

}  // namespace mainstay::engine::postgres
