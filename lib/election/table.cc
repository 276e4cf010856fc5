// Every decision of the election (failover, switchover, lease renewal, bootstrap) in the order in which they
// are tried, with the sentences of `mainstay why`. rows_internal.h says which rows_*.cc has a condition or an
// action. Rules R, Q, S, U and X: docs/ARCHITECTURE.md.
#include "lib/election/table.h"

#include <iterator>

#include "lib/election/rows_internal.h"

namespace mainstay::election {
namespace {

constexpr uint32_t kHolding = In(Phase::kProbation, Phase::kOpening, Phase::kPrimary, Phase::kHandover,
                                 Phase::kReleasing, Phase::kStepdown);

// name, in which phases, when, what is done and why, phases it leads to, quiet, condition, action
const Row kRows[] = {
    // ---- The right to write is gone, or in doubt: before all others ----
    // A former holder that kept writing would create a second history (Q2).
    {"holder.foreign", kHolding, "the lock was read and this member does not hold it",
     "Another member holds the lock, or it was edited: stop writing at once and follow.", "stepdown replica",
     false, LockIsForeign, ActForeign},
    // Measured on the local clock, and earlier than any other member may start (R1).
    {"holder.expired", kHolding, "this member's permission has expired",
     "The lock could not be renewed in time: stop writing before another member can take over.",
     "stepdown replica", false, Expired, ActExpired},
    // Only an unbroken hold makes a new record safe (R4).
    {"holder.probation-broken", In(Phase::kProbation),
     "the record that this member created is missing or damaged",
     "The recreated record was lost again: start over.", "replica", false, ProbationGone, ActProbationGone},
    // Not with a sync set: the lost record was the permission (R8, Q4).
    {"holder.recreate", In(Phase::kPrimary, Phase::kOpening),
     "the lock is missing, durability is async, and the permission is valid",
     "The lock was deleted: recreate it under a new epoch and keep accepting writes.", "", false, Recreate,
     ActRecreate},
    // The agent restarted, or somebody started the server by hand.
    {"any.writable",
     In(Phase::kReplica, Phase::kFreezing, Phase::kAcquiring, Phase::kFenced, Phase::kReleasing),
     "the local database accepts writes without the lock",
     "The database accepts writes without the lock: kill it; it restarts as a replica.", "", false,
     ReplicaWritable, ActReplicaWritable},
    // Only now: releasing the lock while the database writes would allow two primaries.
    {"stepdown.done", In(Phase::kStepdown), "every database process is gone", "The database is stopped.",
     "releasing replica fenced", true, StepdownDone, ActStepdownDone},
    // The answer to a kill may be lost, and the stepdown cannot continue without it.
    {"stepdown.retry", In(Phase::kStepdown), "the database is not known to be stopped",
     "Kill the database again: it is not known to be stopped.", "", false, StepdownRetry, StartKill},
    // Otherwise the next primary would have to wait for this member.
    {"release.prove", In(Phase::kReleasing),
     "the database could not be opened, and the end of its log was known before",
     "Check whether the log has grown: if not, any member at the same position may take over.", "", false,
     ProveEnd, ActProveEnd},
    // Inside the permission, over the own version, never as a create (R3, R6).
    {"release.write", In(Phase::kReleasing), "the database is stopped and this member still holds the lock",
     "Release the lock and record the final log position, so that the next primary need not wait.", "", false,
     ReleaseNow, ActRelease},
    // A release without an answer may still land: the lock counts as given up.
    {"release.done", In(Phase::kReleasing), "the lock was given up, or may have been",
     "The lock is released: notify the other members.", "replica fenced", true, Released, ActReleased},

    // ---- The cluster begins or ceases to follow a source ----
    // The barrier keeps it from acknowledging a write, but its log has left the source's.
    {"source.writable", In(Phase::kOpening, Phase::kPrimary),
     "the cluster follows, and the database accepts writes",
     "The database was promoted behind Mainstay's back: kill it.", "stepdown", false, WritableFollower,
     ActWritableFollower},
    // No fence: it needs a connection to the other site.
    {"source.superseded", In(Phase::kOpening, Phase::kPrimary),
     "the source accepts writes under a later turn",
     "The other site was promoted without this one: stop accepting writes, and keep the data.", "handover",
     false, Superseded, ActSuperseded},
    // Like a candidate's freeze: if it dies after the next write, this shows that its data begin that term.
    {"promote.promise", In(Phase::kOpening, Phase::kPrimary), "a promotion is to be recorded",
     "Save the promise of the next epoch.", "", true, PromiseToSelfDue, ActPromiseToSelf},
    // The one write that decides which site accepts writes (X2).
    {"source.term", kActing, "the cluster's role changes, and its database accepts no writes",
     "Record the cluster's role beside its source under a new epoch.", "", false, SiteTermDue, ActSiteTerm},
    {"source.recorded", kActing, "the record shows the requested change", "The cluster's role is recorded.",
     "opening", true, SiteRecorded, ActSiteRecorded},
    {"demote.unclean", In(Phase::kHandover),
     "the database was stopped for a demotion, and the end of its log is not known",
     "The database did not stop cleanly: open it again.", "opening", false, DemotionUnclean,
     ActDemotionUnclean},
    {"promote.open", In(Phase::kPrimary), "the record says that the cluster no longer follows",
     "The promotion is recorded: open the database for writes.", "opening", false, PromotionRecorded,
     ActOpenPromoted},

    // ---- A major upgrade ----
    // So that an upgrade which kills this member is not begun again and again.
    {"upgrade.announce", In(Phase::kPrimary), "an upgrade was rehearsed and is to begin",
     "Record that the upgrade begins.", "", true, UpgradeToAnnounce, ActAnnounceUpgrade},
    {"upgrade.start", In(Phase::kPrimary), "the record says that the upgrade begins",
     "Stop the database cleanly, to upgrade it to the next major version.", "handover", false,
     UpgradeAnnounced, ActStopForUpgrade},
    // The one write that decides which major version serves (U1).
    {"upgrade.open", In(Phase::kHandover), "the record names the upgraded data",
     "The upgrade is recorded: open the upgraded data.", "opening", false, UpgradeCommitted, ActOpenUpgraded},
    {"upgrade.unwanted", In(Phase::kHandover),
     "a shutdown or a fence was requested before the upgrade was recorded",
     "Give up the upgrade, and release the lock.", "stepdown", false, UpgradeUnwanted, ActUpgradeUnwanted},
    {"upgrade.failed", In(Phase::kHandover), "the database did not stop cleanly, or could not be upgraded",
     "The upgrade failed: open the former major version again.", "opening", false, UpgradeFailed,
     ActUpgradeFailed},
    {"upgrade.run", In(Phase::kHandover), "the database has stopped cleanly for an upgrade",
     "Upgrade the data; the former ones stay usable.", "", false, UpgradeToRun, ActRunUpgrade},
    {"upgrade.term", In(Phase::kHandover), "the upgraded data are complete",
     "Record the upgraded data under a new epoch: only this member has them.", "", false, UpgradeToCommit,
     ActCommitUpgrade},
    // Also without the lock: the agent may have died just after the write.
    {"upgrade.swap", In(Phase::kOpening, Phase::kReplica),
     "the record names the upgraded data that lie beside this member's", "Put the upgraded data in place.",
     "", false, SwapDue, ActSwapUpgraded},
    {"upgrade.done", In(Phase::kPrimary), "the record shows the requested change",
     "The request about the upgrade is done.", "", true, UpgradeDone, ActUpgradeDone},
    {"upgrade.finish", In(Phase::kPrimary),
     "a member has kept the former data for long enough or has lost them, or an administrator asked",
     "End the rollback window: the member that kept the former data upgrades them too.", "", false, HoldOver,
     ActEndHold},
    // Nobody shall read its stale data (U3).
    {"replica.held", In(Phase::kReplica), "this member keeps the data from before the upgrade, and they run",
     "Stop the database: its data are kept for a rollback of the upgrade.", "", false, HeldRuns, ActStopHeld},

    // ---- This member won the lock: open its database ----
    // Programs that elect a leader and have no database (lib/lease/elector.h).
    {"open.bare", In(Phase::kOpening), "this member holds the lock and has no database",
     "The lock is ours: become the leader.", "primary", false, BareOpen, ActPrimary},
    // A bootstrap has no freeze that stores its epoch. It may take hours, in which the others keep trying to follow.
    {"open.remember", In(Phase::kReplica, Phase::kProbation, Phase::kOpening),
     "the record has no cluster yet, and its epoch is not stored", "Save the epoch of the bootstrap.", "",
     true, FirstEpochToSave, ActSaveFirstEpoch},
    // Once in a cluster's life.
    {"open.found", In(Phase::kOpening), "there are no data anywhere",
     "Create a new database cluster; it accepts no writes yet.", "", false, NeedsBootstrap, ActBootstrap},
    // The shim kept the fence while the agent was away: clients notice nothing.
    {"open.adopt", In(Phase::kOpening), "the database is still open under this epoch, and the fence is armed",
     "The agent restarted beside a running primary: adopt it.", "", false, AlreadyOpen, ActAlreadyOpen},
    {"open.leads", In(Phase::kOpening), "the cluster follows, and the database runs",
     "This member is the standby leader now: it follows the source, and the others follow it.", "primary",
     false, LeadsStandbysNow, ActPrimary},
    // Clients are sent here from now on.
    {"open.done", In(Phase::kOpening), "the database accepts writes", "This member is the primary now.",
     "primary", false, IsOpen, ActPrimary},
    // The request arrived between winning the lock and opening the database.
    {"open.unwanted", In(Phase::kOpening),
     "a shutdown or a fence was requested, or the cluster exists and this member has none of its data",
     "The database must not be opened: release the lock.", "releasing stepdown", false, OpenUnwanted,
     ActOpenUnwanted},
    // This guarantees that a cluster without a recorded identifier never had a write.
    {"open.name", In(Phase::kOpening), "the record has no cluster identifier",
     "Write the new cluster's identifier into the record before opening it.", "", true, NeedsClusterId,
     ActRecordClusterId},
    // A full disk, damaged data, a refused setting: another member may do better.
    {"open.failed", In(Phase::kOpening),
     "the database could not be opened, or the process that held its data is gone",
     "The database could not be opened: release the lock and let another member take over.", "stepdown",
     false, OpenFailed, ActOpenFailed},
    // It does not need the source, so that the cluster serves reads and can be promoted without it.
    {"open.standby", In(Phase::kOpening), "this member holds the lock of a cluster that follows",
     "The lock is ours, and the cluster follows a source: run the database as a standby.", "", false,
     CanLeadStandbys, ActOpenAsStandby},
    // The fence is armed first: it kills this database even if the agent hangs.
    {"open.start", In(Phase::kOpening), "this member holds the lock and the fence is armed",
     "The lock is ours and the fence is armed: open the database for writes.", "", false, CanOpen, ActOpen},

    // ---- The primary's database failed ----
    // No timeout: the shim saw the processes end.
    {"primary.crash-failover", In(Phase::kPrimary),
     "the database has exited, and either its data are lost, or enough voters are alive and the lock's store "
     "answers",
     "The database died, and either its in-memory data are lost or synchronous replicas are ready: release "
     "the lock at once; a failover is faster and safer than a restart.",
     "releasing", false, CrashFailover, ActCrashFailover},
    // Recovery in place is the fastest way left.
    {"primary.crash-reopen", In(Phase::kPrimary), "the database has exited, and no member can take over",
     "The database died, and no replica is ready or could take the lock: restart it in place under "
     "the same lock.",
     "opening", false, Crashed, ActReopen},
    // For clients a database that cannot write is down.
    {"primary.hung", In(Phase::kPrimary), "the write probe has not succeeded for too long",
     "The database is hung: it runs but cannot write. Kill it, then let a replica take over.", "stepdown",
     false, Hung, ActHung},
    // Cloud volumes are throttled or paused together.
    {"primary.slow-storage", In(Phase::kPrimary),
     "the database is hung, its storage is slow, and that is overloaded or no successor's is much faster",
     "The database waits for its storage, and no successor is better off: keep the lock and wait.", "", false,
     HungByStorage, ActHungByStorage},
    // In-memory data die with the process.
    {"primary.spared", In(Phase::kPrimary),
     "the in-memory database is hung, and no other member has its data, or the last failover did not help",
     "The database is hung, but killing it could lose its data: keep the lock and wait.", "", false,
     HungButNeeded, ActHungButNeeded},
    // Somebody sent REPLICAOF or FAILOVER to it. Nobody else can have been opened: the lock is still ours.
    {"primary.demoted", In(Phase::kPrimary), "the database runs as a replica",
     "The database was made a replica behind Mainstay's back: open it again.", "opening", false, Demoted,
     ActDemoted},

    // ---- Administrators ----
    // Before the next row: a request that is met already ends at once.
    {"admin.pause-done", In(Phase::kPrimary), "the record shows the requested change",
     "Automatic failover was paused or resumed on request.", "", false, PauseDone, ActPauseDone},
    {"admin.pause", In(Phase::kPrimary), "an administrator asked to pause or resume",
     "Write pause or resume into the record.", "", true, PauseAsked, ActPause},
    // In the record, so that it outlives this primary.
    {"admin.durability", In(Phase::kPrimary), "an administrator asked for another durability",
     "Record the requested durability, so that it also applies to later primaries.", "", false,
     DurabilityAsked, ActDurability},
    // The member that took the request may be a replica by now.
    {"admin.durability-done", In(Phase::kPrimary, Phase::kReplica), "the record shows the requested change",
     "The requested durability is in force.", "", false, DurabilityDone, ActDurabilityDone},
    {"admin.forget-done", In(Phase::kPrimary), "the record shows the requested change",
     "The member is no longer in the record.", "", true, ForgetDone, ActForgetDone},
    // A voter first has to leave the sync set.
    {"admin.forget", In(Phase::kPrimary), "an administrator asked, and the member is not a voter",
     "Take the member out of the record.", "", false, ForgetAsked, ActForget},
    // Refuse at once, while the caller still waits.
    {"switchover.refuse", In(Phase::kPrimary), "the target does not stream",
     "The target replica is not streaming and could lose writes: refuse the switchover.", "", false,
     SwitchoverImpossible, ActRefuseSwitchover},
    {"promote.done", In(Phase::kPrimary), "a promotion was asked for, and the database accepts writes",
     "The cluster accepts writes.", "", true, PromoteDone, ActPromoteDone},
    {"source.ask", In(Phase::kPrimary), "an administrator asked to promote or demote the cluster",
     "Compare the source's log with the local one.", "", true, SourceToAsk, ActAskSource},
    // A copy of this cluster has the same disks and the same record, so only the source can tell them apart (X4).
    {"source.claim", In(Phase::kPrimary), "the source offers its token, and nothing else is lacking",
     "Ask the source to grant its handover to this member alone.", "", false, ClaimDue, ActClaim},
    {"source.await", In(Phase::kPrimary), "the source has not answered the claim yet",
     "Ask the source again.", "", true, GrantAwaited, ActAwaitGrant},
    {"source.refuse", In(Phase::kPrimary),
     "the proof for a promotion or demotion is lacking, or it is a dry run", "The cluster keeps its role.",
     "", false, MoveRefused, ActRefuseMove},
    {"promote.start", In(Phase::kPrimary),
     "the source has stopped and nothing is missing, or a loss is accepted", "Stop following the source.", "",
     false, PromoteAsked, ActPromote},
    {"demote.start", In(Phase::kPrimary), "the source can take over, or a loss is accepted",
     "Stop accepting writes, and follow the source.", "handover", false, DemoteAsked, ActDemote},
    // From now on nobody here can open without knowing of the demotion, even if the record is lost (X1).
    {"demote.confirm", In(Phase::kPrimary), "every member has stored the demotion",
     "Every member knows of the demotion: the other site may open.", "", false, DemotionKnown,
     ActConfirmDemotion},
    {"demote.done", In(Phase::kPrimary), "the demotion is complete", "The cluster follows its source.", "",
     true, DemoteDone, ActDemoteDone},
    // The restored data were prepared beside the current data while clients kept writing.
    {"restore.start", In(Phase::kPrimary), "an administrator asked to put the restored data in place",
     "Stop the database cleanly, to replace its data with the restored data.", "handover", false,
     RestoreAsked, ActRestore},
    // No other member has data of the new term, so none can take over before it has copied them.
    {"restore.term", In(Phase::kHandover), "the database is stopped for restored data",
     "Begin a new term: only this member has the restored data.", "", false, RestoreNewTerm,
     ActRestoreNewTerm},
    {"restore.open", In(Phase::kHandover), "the database is stopped for restored data, and the term is new",
     "Put the restored data in place and open them.", "opening", false, RestoreOpens, ActRestoreOpens},

    // The checkpoint runs while clients still write.
    {"handover.start", In(Phase::kPrimary),
     "a shutdown or a fence was asked for, or a switchover, and the successor says that it is ready",
     "Start a clean handover: checkpoint first, so that the shutdown is short.", "handover releasing", false,
     SwitchoverAsked, ActHandover},
    // No shutdown is pending, so do not sacrifice the data.
    {"handover.refused", In(Phase::kHandover),
     "an in-memory database does not answer, or a pool's transaction does not end",
     "Stopping would lose writes or fail clients: remain the primary.", "primary", false, HandoverRefused,
     ActHandoverRefused},
    // A clean stop sends the log's last record to the standbys.
    {"handover.stop", In(Phase::kHandover), "the checkpoint is done (or failed)",
     "Stop the database cleanly.", "", false, HandoverStop, ActHandoverStop},
    // With the end of the log in the record, the successor needs no quorum.
    {"handover.stopped", In(Phase::kHandover), "the database is stopped",
     "The database is stopped: release the lock to the successor.", "releasing", false, HandoverStopped,
     ActHandoverStopped},
    {"handover.failed", In(Phase::kHandover), "the database did not stop",
     "The clean stop failed: kill the database.", "stepdown", false, HandoverFailed, ActHandoverFailed},

    // ---- The primary's daily work ----
    // Members that promised an epoch follow no holder of a lower one (Q1).
    {"primary.raise", In(Phase::kPrimary),
     "a member promised a higher epoch to a takeover that was abandoned, or saw one in a record that is gone",
     "A takeover was begun and abandoned: raise the epoch so that its members may follow again.", "", false,
     RaiseNeeded, ActRaise},
    // So that a later promotion without proof gets a higher turn. A token that was used is withdrawn.
    {"source.turn", In(Phase::kPrimary), "the source accepts writes under a turn that the record lacks",
     "The other site accepts writes.", "", false, TurnPassed, ActNoteTurn},
    // Once for each token. It is shown only after demote.confirm (X4).
    {"source.grant", In(Phase::kPrimary), "the other site claims the token",
     "The other site is being promoted: grant the handover to its standby leader alone.", "", false, GrantDue,
     ActGrant},
    // Under a new term, since positions before and after cannot be compared (S6).
    {"source.rejoin", In(Phase::kPrimary),
     "the data cannot follow the source, and what it lacks may be discarded",
     "These data cannot follow the source: rewind or clone them.", "", false, RejoinDue, ActRejoinSource},
    {"source.show", In(Phase::kPrimary), "the epoch, the members or the token changed",
     "Let the standby leader's database show what the record says.", "", true, ShowDue, ActLeadStandbys},
    {"source.follow", In(Phase::kPrimary), "the standby leader does not stream", "Follow the source.", "",
     false, SourceToFollow, ActFollowSource},
    {"source.retry", In(Phase::kPrimary), "the standby leader still does not stream", "Try the source again.",
     "", true, SourceRetryDue, ActFollowSource},
    // Names contain the epoch and the standby's data: an old clone does not count.
    {"sync.reapply", In(Phase::kPrimary), "the epoch or a replica's data changed",
     "Set the database's synchronous replicas again.", "", true, SyncReapply, ActSyncReapply},
    // Before the record when the set shrinks, after it when it grows (S2).
    {"sync.database", In(Phase::kPrimary),
     "the record allows a different set of replicas than the database uses",
     "Change which replicas acknowledge writes, and wait until every WAL sender has applied it.", "", false,
     SyncDatabase, ActSyncDatabase},
    // Weakened only when the voters that stay have everything (S3).
    {"sync.record", In(Phase::kPrimary),
     "the sync set changed and the voters have everything acknowledged so far",
     "Write the new sync set into the record.", "", false, SyncRecord, ActSyncRecord},
    // From now on the voters count by their lineage alone (S8).
    {"sync.settled", In(Phase::kPrimary), "the term's first voters have caught up and know the new epoch",
     "Remove the term's first position from the record.", "", true, SyncSettled, ActSyncSettled},
    // Addresses, tags and new members, without waiting for the next renewal.
    {"primary.members", In(Phase::kPrimary), "a member joined or changed",
     "Write the members into the record.", "", true, MembersChanged, ActRenew},
    // Renew only while the write probe succeeds; otherwise another member should take over.
    {"holder.renew", kActing | In(Phase::kProbation), "a renewal is due and the write probe succeeded",
     "Renew the lock.", "", true, RenewDue, ActRenew},
    // An outage of the Kubernetes API must not stop the database.
    {"holder.failsafe", kActing, "the lock's store does not answer",
     "Ask every possible candidate not to take over, so that this primary can continue without the lock's "
     "store.",
     "", true, FailsafeDue, ActFailsafe},

    // ---- Requests that wait for others ----
    {"switchover.done", In(Phase::kReplica),
     "the record names the new primary, and it is open or the request's time is up",
     "The switchover is done.", "", false, SwitchoverSeen, ActSwitchoverSeen},
    {"switchover.rolled-back", In(Phase::kPrimary),
     "no successor took over, and this member is primary again",
     "The successor did not take over: the old primary resumed, nothing was lost.", "", false,
     SwitchoverRolledBack, ActSwitchoverRolledBack},
    // Every request gets an answer.
    {"admin.late", kAnyPhase, "a request was not done in time",
     "The request could not be carried out in time.", "", false, AdminLate, ActAdminLate},

    // ---- An agent starts ----
    // The agent restarted within its lease.
    {"join.resume", In(Phase::kJoining, Phase::kReplica),
     "the record names this incarnation and the term is unbroken",
     "The lock is still ours: confirm it by a write before acting on it.", "acquiring", false, Resume,
     ActResume},
    // A create that timed out can land much later (R5).
    {"join.own-strange", In(Phase::kJoining, Phase::kReplica),
     "the record names this incarnation, but not by its last acknowledged write",
     "A late write may have made this record: hold it for the lease duration before acting.", "acquiring",
     false, UnconfirmedOwnRecord, ActUnconfirmedOwnRecord},
    {"join.ready", In(Phase::kJoining), "the state of the lock and of the local database is known",
     "The lock was read and the database probed: join.", "replica fenced", false, Joined, ActJoin},
    {"replica.fence", In(Phase::kReplica), "an administrator fenced this member",
     "Stop the database and keep it stopped until unfenced.", "fenced", false, FenceNow, ActFence},
    {"fenced.stop", In(Phase::kFenced), "the database runs", "This member is fenced: stop its database.", "",
     false, FencedRuns, ActFencedStop},
    {"fenced.lifted", In(Phase::kFenced), "the fence was lifted", "The fence was lifted: join again.",
     "replica", false, Unfenced, ActUnfence},

    // ---- A replica: is the primary still there, who comes next? ----
    {"replica.hint-stale", In(Phase::kReplica), "the record has reached the promised epoch",
     "Another member has taken over meanwhile.", "", true, HintStale, ActHintStale},
    // Quorum takeover: does not wait for the lease.
    {"replica.suspect", In(Phase::kReplica),
     "lock and stream are silent or the primary's node is, all reachable members agree, and the lock was "
     "read again",
     "The primary seems to be down: freeze enough of its synchronous replicas that it cannot acknowledge any "
     "more writes.",
     "freezing", false, TryQuorum, ActBeginTakeover},
    // Lease takeover.
    {"replica.candidate", In(Phase::kReplica),
     "the lock is free: released, expired, lost, or an administrator asked",
     "The lock is free: ask every member for its frozen position.", "freezing", false, TryLease,
     ActBeginTakeover},
    // The cause is probably shared: full volumes, a refused setting.
    {"replica.pause", In(Phase::kReplica),
     "every member that could try has failed to open its database, one after the other",
     "No member can open its database: wait longer before the next one tries.", "", false, OpeningsFail,
     ActOpeningsFail},
    {"replica.outdated", In(Phase::kReplica),
     "the lock is free, and this member has not streamed in the last term",
     "Do not take over: this member has none of the last primary's writes.", "", false, LacksThisTerm,
     ActLacksThisTerm},
    // A watch may be silent although the lock is renewed.
    {"replica.confirm", In(Phase::kReplica), "a takeover seems due", "Read the lock again before acting.", "",
     true, ConfirmFirst, SendRead},

    // ---- A replica without data ----
    {"replica.found", In(Phase::kReplica), "there is no record, and no reachable member has data",
     "There is no cluster yet: create the record, and hold it for the lease duration before opening a "
     "database.",
     "acquiring", false, BootstrapDue, ActBootstrapRecord},
    // In-memory engines without persistence.
    {"replica.begin-anew", In(Phase::kReplica),
     "the data were in memory only, and every recorded member reports that it has none",
     "All members have lost their data: create a new cluster.", "acquiring", false, AllDataLost,
     ActBootstrapAgain},
    {"replica.nobody", In(Phase::kReplica),
     "the lock is free, and neither this member nor any reachable one has data",
     "There is no safe candidate: wait for a member that has data.", "", false, NoMemberHasData,
     ActNoMemberHasData},

    // ---- A replica follows ----
    // Also starts, rewinds or clones the local database.
    {"replica.follow", In(Phase::kReplica), "the record names another holder", "Follow the primary.", "",
     false, FollowDue, ActFollow},
    // The primary may have removed the log that this member needs.
    {"replica.follow-again", In(Phase::kReplica), "the primary is up, and nothing is streamed from it",
     "Replication from the primary has stalled: check again whether this member has diverged.", "", false,
     ReplicationStalled, ActFollowAgain},

    // ---- A candidate: may it take the lock without losing a write? ----
    // The compare-and-swap would fail, and the freeze proves nothing any more (S5).
    {"candidate.moved", In(Phase::kFreezing), "the lock changed since the freeze began",
     "The lock changed during the freeze: discard the collected positions.", "replica", false, LockChanged,
     ActLockChanged},
    // The only takeover with less than is known to exist that no person has asked for (S9).
    {kTakeBehindRow, In(Phase::kFreezing), "durability is async, and no member with more data can take over",
     "The last primary had writes that this member lacks, and no member that has them can take over. "
     "Durability is async: take the lock, and give them up.",
     "acquiring", false, CanTakeLockBehind, ActTake},
    // Enough voters frozen, the longest log here (Q3, S7).
    {kTakeRow, In(Phase::kFreezing), "enough members are frozen, and none is ahead of this one",
     "Enough members are frozen, and none of them has more data than this one: take the lock.", "acquiring",
     false, CanTakeLock, ActTake},
    {"candidate.yield", In(Phase::kFreezing), "enough members are frozen, but another ranks higher",
     "Another member has more data, or as much and ranks higher: let it take over.", "replica", false,
     PeerIsAhead, ActYield},
    // Waits rather than losing data; `mainstay why` names the missing members.
    {"candidate.blocked", In(Phase::kFreezing),
     "too few members answered, or no eligible member has the data",
     "Do not take over: an acknowledged write could be lost, or the primary is alive.", "replica", false,
     Blocked, ActBlocked},
    {"acquire.won", In(Phase::kAcquiring), "the compare-and-swap was acknowledged", "The lock is ours.",
     "opening", false, Won, ActWon},
    // R4, R5.
    {"acquire.probation", In(Phase::kAcquiring),
     "the record was created, or names this member by a late write",
     "The record was created: wait one lease duration before acting on it.", "probation", false, OnProbation,
     ActProbation},
    {"acquire.lost", In(Phase::kAcquiring), "the compare-and-swap was not acknowledged",
     "The lock was not acquired: read it again.", "replica", false, LostRace, ActLostRace},
    {"probation.over", In(Phase::kProbation), "the record lasted for the lease duration",
     "The record lasted a full lease: the lock is ours.", "opening", false, ProbationOver, ActWon},

    // ---- Whenever nothing else is to be done ----
    {"lock.read", kAnyPhase, "the lock must be read", "Read the lock.", "", true, ReadDue, SendRead},
    {"lock.look", In(Phase::kJoining, Phase::kReplica, Phase::kFenced),
     "the lock was damaged when last seen, did not answer, or was not renewed for twice the lease duration",
     "Read the lock again, in case the watch missed a change.", "", true, RereadDue, SendRead},
    // Promises and fences are saved before they count; this is for the rest.
    {"memory.save", In(Phase::kReplica, Phase::kPrimary, Phase::kFenced), "the persistent state changed",
     "Save the persistent state.", "", true, SaveDue, ActSave},
};

}  // namespace

const std::vector<Row>& Table() {
  static const auto* table = new std::vector<Row>(std::begin(kRows), std::end(kRows));
  return *table;
}

}  // namespace mainstay::election
