// The conditions and actions (Act...) of the rows in table.cc, grouped by the file that defines them.
// Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_ROWS_INTERNAL_H_
#define MAINSTAY_LIB_ELECTION_ROWS_INTERNAL_H_

#include "lib/election/core_internal.h"

namespace mainstay::election {

// rows_holder.cc
bool VotersHaveLaterTerm(const Context& c);
bool LockIsForeign(const Context& c);
void ActForeign(Context& c);
bool Expired(const Context& c);
void ActExpired(Context& c);
bool ProbationGone(const Context& c);
void ActProbationGone(Context& c);
bool Recreate(const Context& c);
void ActRecreate(Context& c);
bool ReplicaWritable(const Context& c);
void ActReplicaWritable(Context& c);
bool RenewDue(const Context& c);
void ActRenew(Context& c);
bool FailsafeDue(const Context& c);
void ActFailsafe(Context& c);

// rows_release.cc
bool StepdownDone(const Context& c);
void ActStepdownDone(Context& c);
bool StepdownRetry(const Context& c);
bool ProveEnd(const Context& c);
void ActProveEnd(Context& c);
bool ReleaseNow(const Context& c);
void ActRelease(Context& c);
bool Released(const Context& c);
void ActReleased(Context& c);
void GiveUp(Context& c, const std::string& why);

// rows_open.cc
bool BareOpen(const Context& c);
bool NeedsBootstrap(const Context& c);
void ActBootstrap(Context& c);
bool AlreadyOpen(const Context& c);
void ActAlreadyOpen(Context& c);
bool CanOpen(const Context& c);
bool NeedsClusterId(const Context& c);
void ActRecordClusterId(Context& c);
bool CanLeadStandbys(const Context& c);
void ActOpenAsStandby(Context& c);
bool LeadsStandbysNow(const Context& c);
void ActOpen(Context& c);
bool IsOpen(const Context& c);
void ActPrimary(Context& c);
bool OpenUnwanted(const Context& c);
void ActOpenUnwanted(Context& c);
bool OpenFailed(const Context& c);
void ActOpenFailed(Context& c);

// rows_primary.cc
bool Crashed(const Context& c);
bool CrashFailover(const Context& c);
void ActCrashFailover(Context& c);
void ActReopen(Context& c);
void ActHung(Context& c);
bool Hung(const Context& c);
// Killing the primary's in-memory database would destroy the last copy, or repeat a failover that did not help.
bool MustNotKill(const Context& c);
bool HungByStorage(const Context& c);
void ActHungByStorage(Context& c);
bool HungButNeeded(const Context& c);
void ActHungButNeeded(Context& c);
bool Demoted(const Context& c);
void ActDemoted(Context& c);

// rows_members.cc
bool MembersChanged(const Context& c);
bool RaiseNeeded(const Context& c);
void ActRaise(Context& c);

// rows_admin.cc
bool AdminIs(const State& s, AdminKind kind);
bool PauseAsked(const Context& c);
void ActPause(Context& c);
bool PauseDone(const Context& c);
void ActPauseDone(Context& c);
bool DurabilityAsked(const Context& c);
void ActDurability(Context& c);
bool DurabilityDone(const Context& c);
void ActDurabilityDone(Context& c);
bool ForgetAsked(const Context& c);
void ActForget(Context& c);
bool ForgetDone(const Context& c);
void ActForgetDone(Context& c);
bool AdminLate(const Context& c);
void ActAdminLate(Context& c);

// rows_restore.cc
bool RestoreAsked(const Context& c);
void ActRestore(Context& c);
bool RestoreNewTerm(const Context& c);
void ActRestoreNewTerm(Context& c);
bool RestoreOpens(const Context& c);
void ActRestoreOpens(Context& c);
bool Restoring(const State& s);  // a restore in place is stopping the database
bool RestoreAt(const State& s, Restore::Step step);
void EndRestore(Context& c, const std::string& problem);  // "": it succeeded

// rows_upgrade.cc
bool UpgradeToAnnounce(const Context& c);
void ActAnnounceUpgrade(Context& c);
bool UpgradeAnnounced(const Context& c);
void ActStopForUpgrade(Context& c);
bool UpgradeUnwanted(const Context& c);
void ActUpgradeUnwanted(Context& c);
bool UpgradeFailed(const Context& c);
void ActUpgradeFailed(Context& c);
bool UpgradeToRun(const Context& c);
void ActRunUpgrade(Context& c);
bool UpgradeToCommit(const Context& c);
void ActCommitUpgrade(Context& c);
bool UpgradeCommitted(const Context& c);
void ActOpenUpgraded(Context& c);
bool SwapDue(const Context& c);
void ActSwapUpgraded(Context& c);
bool UpgradeDone(const Context& c);
void ActUpgradeDone(Context& c);
bool HoldOver(const Context& c);
void ActEndHold(Context& c);
bool HeldRuns(const Context& c);
void ActStopHeld(Context& c);

// rows_source.cc
bool Demoting(const State& s);  // `mainstay demote` was accepted and has no answer yet
bool EngineFree(const State& s);
std::string NewSiteId(const State& s, const std::string& former);
void IntendSite(Context& c, Site site);
bool SiteTermDue(const Context& c);
void ActSiteTerm(Context& c);
bool SiteRecorded(const Context& c);
void ActSiteRecorded(Context& c);
bool SourceToAsk(const Context& c);
void ActAskSource(Context& c);
bool ClaimDue(const Context& c);
void ActClaim(Context& c);
bool GrantAwaited(const Context& c);
void ActAwaitGrant(Context& c);
bool MoveRefused(const Context& c);
void ActRefuseMove(Context& c);
bool PromoteAsked(const Context& c);
void ActPromote(Context& c);
bool PromiseToSelfDue(const Context& c);
void ActPromiseToSelf(Context& c);
bool PromotionRecorded(const Context& c);
void ActOpenPromoted(Context& c);
bool PromoteDone(const Context& c);
void ActPromoteDone(Context& c);
bool DemoteAsked(const Context& c);
void ActDemote(Context& c);
bool DemotionUnclean(const Context& c);
void ActDemotionUnclean(Context& c);
bool DemotionKnown(const Context& c);
void ActConfirmDemotion(Context& c);
bool DemoteDone(const Context& c);
void ActDemoteDone(Context& c);
bool Superseded(const Context& c);
void ActSuperseded(Context& c);

// rows_standby_leader.cc
bool WritableFollower(const Context& c);
void ActWritableFollower(Context& c);
bool TurnPassed(const Context& c);
void ActNoteTurn(Context& c);
bool GrantDue(const Context& c);
void ActGrant(Context& c);
bool RejoinDue(const Context& c);
void ActRejoinSource(Context& c);
bool ShowDue(const Context& c);
void ActLeadStandbys(Context& c);
bool SourceRetryDue(const Context& c);
bool SourceToFollow(const Context& c);
void ActFollowSource(Context& c);

// rows_handover.cc
bool StoppedForHandover(const State& s);  // only in kHandover
bool SwitchoverImpossible(const Context& c);
void ActRefuseSwitchover(Context& c);
bool SwitchoverAsked(const Context& c);
void ActHandover(Context& c);
bool HandoverRefused(const Context& c);
void ActHandoverRefused(Context& c);
bool HandoverStop(const Context& c);
void ActHandoverStop(Context& c);
bool HandoverStopped(const Context& c);
void ActHandoverStopped(Context& c);
bool HandoverFailed(const Context& c);
void ActHandoverFailed(Context& c);
bool SwitchoverSeen(const Context& c);
void ActSwitchoverSeen(Context& c);
bool SwitchoverRolledBack(const Context& c);
void ActSwitchoverRolledBack(Context& c);

// rows_sync.cc
bool SyncReapply(const Context& c);
void ActSyncReapply(Context& c);
bool SyncDatabase(const Context& c);
void ActSyncDatabase(Context& c);
bool SyncRecord(const Context& c);
void ActSyncRecord(Context& c);
bool SyncSettled(const Context& c);
void ActSyncSettled(Context& c);

// rows_join.cc
bool Joined(const Context& c);
void ActJoin(Context& c);
bool Resume(const Context& c);
void ActResume(Context& c);
bool UnconfirmedOwnRecord(const Context& c);
void ActUnconfirmedOwnRecord(Context& c);

// rows_replica.cc
bool FollowDue(const Context& c);
bool ReplicationStalled(const Context& c);
void ActFollow(Context& c);
void ActFollowAgain(Context& c);
bool OpeningsFail(const Context& c);
void ActOpeningsFail(Context& c);
bool ConfirmFirst(const Context& c);
void ActBeginTakeover(Context& c);
bool TryQuorum(const Context& c);
bool TryLease(const Context& c);
bool HintStale(const Context& c);
void ActHintStale(Context& c);
bool FenceNow(const Context& c);
void ActFence(Context& c);
bool FencedRuns(const Context& c);
void ActFencedStop(Context& c);
bool Unfenced(const Context& c);
void ActUnfence(Context& c);

// rows_bootstrap.cc
bool BootstrapDue(const Context& c);
void ActBootstrapRecord(Context& c);
bool FirstEpochToSave(const Context& c);
void ActSaveFirstEpoch(Context& c);
bool AllDataLost(const Context& c);
void ActBootstrapAgain(Context& c);

// rows_candidate.cc
bool NoMemberHasData(const Context& c);
void ActNoMemberHasData(Context& c);
bool LacksThisTerm(const Context& c);
void ActLacksThisTerm(Context& c);
bool LockChanged(const Context& c);
void ActLockChanged(Context& c);
bool CanTakeLock(const Context& c);
bool CanTakeLockBehind(const Context& c);
void ActTake(Context& c);
bool PeerIsAhead(const Context& c);
void ActYield(Context& c);
bool Blocked(const Context& c);
void ActBlocked(Context& c);
bool Won(const Context& c);
void ActWon(Context& c);
bool OnProbation(const Context& c);
void ActProbation(Context& c);
bool LostRace(const Context& c);
void ActLostRace(Context& c);
bool ProbationOver(const Context& c);

// rows_housekeeping.cc
bool ReadDue(const Context& c);
bool RereadDue(const Context& c);
bool SaveDue(const Context& c);
void ActSave(Context& c);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_ROWS_INTERNAL_H_
