// Promotion and demotion of a cluster beside an outside source (rows promote.*, demote.*, some of source.*;
// rules X1-X4: docs/ARCHITECTURE.md).
//
// Every change of Record::site takes the same steps: a row puts it into State::next_site, source.term records it
// under a new epoch, and only then the database changes its role.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"
#include "lib/election/injected_bug.h"
#include "lib/election/rows_internal.h"
#include "lib/election/site_token.h"
#include "lib/election/successor_text.h"

namespace mainstay::election {
namespace {

// How long a claim waits for its grant. Between archives, each way takes a note that is stored and polled.
constexpr Duration kGrantTimeout = std::chrono::seconds(10), kArchiveGrantTimeout = std::chrono::seconds(25);

bool AsksToMove(const State& s) {
  return s.admin && (s.admin->kind == AdminKind::kPromote || s.admin->kind == AdminKind::kDemote);
}

bool Promotes(const State& s) { return s.admin && s.admin->kind == AdminKind::kPromote; }

bool Leaving(const State& s) { return s.shutdown || s.memory.fenced; }

bool Judged(const State& s) { return AsksToMove(s) && s.admin->findings && !s.admin->begun && !s.next_site; }

std::string RefusalByFindings(const Context& c) {
  const SourceFindings& f = *c.s.admin->findings;
  return Promotes(c.s) ? RefusePromotion(c.s, f) : RefuseDemotion(c, f);
}

// Handing a token back uses it up too. A promotion without proof uses none.
bool NeedsGrant(const State& s) {
  return TokenOf(s, s.admin->findings->source) == Token::kOffered && !(Promotes(s) && s.admin->force);
}

std::string Refusal(const Context& c) {
  std::string refusal = RefusalByFindings(c);
  if (!refusal.empty() || c.s.admin->dry_run || !NeedsGrant(c.s)) return refusal;
  return "the source has not granted its handover to this cluster, and does so only for the site that it "
         "names as its own source. See `mainstay status` there, and try again. If it cannot grant, and no "
         "copy of this cluster accepts writes, run `mainstay promote --accept-loss`";
}

bool Recorded(const State& s) {
  return s.next_site && s.next_site->since != 0 && s.view->site.since == s.next_site->since;
}

}  // namespace

std::string NewSiteId(const State& s, const std::string& former) {
  const uint64_t hash = Fnv1a64(s.set->identity, Fnv1a64(s.set->cluster + former));
  return absl::StrCat(absl::Hex(hash, absl::kZeroPad16));
}

Site FirstSite(const State& s) {
  return {.id = NewSiteId(s, ""), .since = s.attempt.epoch, .following = true};
}

Site ShownSite(const State& s) {
  Site site = s.view != nullptr ? s.view->site : s.memory.site;
  if (!site.confirmed && !InjectedBug(Bug::kEarlyToken)) {  // X1
    if (Granted(site)) {
      site.grantee->clear();  // the offer was confirmed before
    } else {
      site.successor.clear();
      site.grantee.reset();
    }
  }
  if (!site.following) return site;
  site.claim.emplace();
  if (s.admin && s.admin->claiming && !s.admin->begun) site.claim = {s.admin->claiming->turn, ClaimNonce(s)};
  return site;
}

bool Demoting(const State& s) { return AsksToMove(s) && !Promotes(s) && s.admin->begun; }

// An attempt to reach the source gives way; a rewind does not.
bool EngineFree(const State& s) {
  return EngineIdle(s) || (s.engine.op == EngineOp::kFollowSource && !s.engine.discard);
}

void IntendSite(Context& c, Site site) {
  if (site.id.empty()) site.id = NewSiteId(c.s, "");
  site.since = 0;
  c.s.next_site = std::move(site);
}

void IngestSourceAsked(Context& c, const EngineDone& e) {
  State& s = c.s;
  if (!AsksToMove(s) || s.admin->ask != e.id) return;
  if (e.ok) {
    s.admin->findings = e.findings;
  } else {
    FinishAdminRequest(c, AdminStatus::kFailed, "nothing was changed here: " + e.detail);
  }
}

// ---- the change of the record ----

bool SiteTermDue(const Context& c) {
  const State& s = c.s;
  if (!s.next_site || Recorded(s) || !MayWrite(c) || Leaving(s)) return false;
  if (!s.next_site->following) return s.saved.promised > s.view->epoch;
  return !s.handover || (StoppedForHandover(s) && (s.demotion->log_end || s.next_site->superseded));
}

void ActSiteTerm(Context& c) {
  State& s = c.s;
  Site& site = *s.next_site;
  if (s.handover && s.demotion->log_end) site.end = s.demotion->log_end->offset;
  site.since = site.following ? NextEpoch(s) : s.saved.promised;
  Record r = NewTerm(c, site.since);
  r.site = site;
  r.durability = site.following ? Durability::kAsync : WantedDurability(s);
  NameStreamingVoters(c, site.end, &r);
  c.facts += site.following ? ", following" : ", accepting writes";
  if (const std::string& id = s.view->site.id; !id.empty() && id != site.id)
    absl::StrAppend(&c.facts, " as site ", site.id,
                    ", since a copy of this cluster or its original follows as ", id);
  Write(c, std::move(r), Purpose::kAcquire);
}

bool SiteRecorded(const Context& c) { return Recorded(c.s) && (!c.s.handover || StoppedForHandover(c.s)); }

void ActSiteRecorded(Context& c) {
  State& s = c.s;
  s.next_site.reset();
  c.out.push_back(Notify{"", true, false});
  if (!s.handover) return;
  SetPhase(c, Phase::kOpening);
  s.opening->in_place = true;
}

// ---- mainstay promote, mainstay demote ----

bool SourceToAsk(const Context& c) {
  const State& s = c.s;
  if (!AsksToMove(s) || s.admin->findings || s.next_site || !EngineFree(s) || s.db.state != DbState::kRunning)
    return false;
  const auto& claiming = s.admin->claiming;
  return !claiming ||
         (c.now >= claiming->next_ask && s.standby_leader && s.standby_leader->shown == ShownSite(s));
}

void ActAskSource(Context& c) {
  EngineRequest op;
  op.op = EngineOp::kAskSource;
  op.epoch = c.s.view->epoch;
  // Not while the lock's store is down: the promotion could not be recorded, and neither side would write.
  op.close_source = Promotes(c.s) && !c.s.admin->dry_run && c.s.store_failures == 0;
  StartEngine(c, std::move(op));
  c.s.admin->ask = c.s.engine.id;
}

bool ClaimDue(const Context& c) {
  const State& s = c.s;
  if (!Judged(s) || s.admin->dry_run || !NeedsGrant(s)) return false;
  const auto& claiming = s.admin->claiming;
  return (!claiming || claiming->turn != s.admin->findings->source.site.turn) && RefusalByFindings(c).empty();
}

void ActClaim(Context& c) {
  PendingAdmin& admin = *c.s.admin;
  admin.claiming = {.turn = admin.findings->source.site.turn, .since = c.now};
  c.facts = absl::StrCat("turn ", admin.claiming->turn);
  ActAwaitGrant(c);
}

// Also while the source's standby leader does not answer: it may be recording the grant.
bool GrantAwaited(const Context& c) {
  const State& s = c.s;
  if (!Judged(s) || !s.admin->claiming) return false;
  const SourceReport& source = s.admin->findings->source;
  if (c.now >= s.admin->claiming->since + (source.archive ? kArchiveGrantTimeout : kGrantTimeout))
    return false;
  return NeedsGrant(s) || source.site.id.empty();
}

void ActAwaitGrant(Context& c) {
  using std::chrono::milliseconds;
  PendingAdmin& admin = *c.s.admin;
  const milliseconds least(admin.findings->source.archive ? 500 : 25);
  admin.claiming->next_ask =
      c.now + std::clamp<Duration>((c.now - admin.claiming->since) / 8, least, milliseconds(1000));
  admin.findings.reset();
}

bool MoveRefused(const Context& c) { return Judged(c.s) && (c.s.admin->dry_run || !Refusal(c).empty()); }

void ActRefuseMove(Context& c) {
  const std::string refusal = Refusal(c);
  c.facts = refusal.empty() ? "a dry run" : refusal;
  if (!refusal.empty()) return FinishAdminRequest(c, AdminStatus::kRefused, refusal);
  const char* const unless = NeedsGrant(c.s) ? ", if the source grants it the handover" : "";
  FinishAdminRequest(c, AdminStatus::kDone,
                     Promotes(c.s) ? absl::StrCat("the cluster could be promoted now", unless, "; ",
                                                  LastWrite(*c.s.admin->findings))
                                   : absl::StrCat("the cluster could be demoted now", unless));
}

bool PromoteAsked(const Context& c) { return Judged(c.s) && Promotes(c.s); }

void ActPromote(Context& c) {
  State& s = c.s;
  const SourceFindings& f = *s.admin->findings;
  const Site& own = s.view->site;
  // Without a token the turn must pass the source's, so that the source steps back when it returns.
  const bool token = TokenOf(s, f.source) == Token::kOurs;
  const int64_t turn = std::max(own.turn, f.source.site.turn) + (token ? 0 : 1);
  c.facts = absl::StrCat(s.admin->force ? "an administrator accepted a loss" : "the source has stopped",
                         "; the log ends at ", f.own_end, ", turn ", turn);
  s.admin->begun = true;
  IntendSite(c, {.id = own.id, .turn = std::min(turn, kMaxTurn), .end = f.own_end});
}

bool PromiseToSelfDue(const Context& c) {
  const State& s = c.s;
  return s.next_site && !s.next_site->following && !Recorded(s) && s.saved.promised <= s.view->epoch &&
         EngineFree(s) && c.now >= s.engine_retry;
}

void ActPromiseToSelf(Context& c) {
  PersistentState& m = c.s.memory;
  m.promised = m.max_epoch = NextEpoch(c.s);
  m.promised_to.clear();
  m.detached = true;
  StartEngine(c, EngineOp::kRemember, m.promised);
}

bool PromotionRecorded(const Context& c) { return c.s.standby_leader && !c.s.view->site.following; }

void ActOpenPromoted(Context& c) {
  c.s.standby_leader.reset();
  c.s.open_epoch = 0;
  SetPhase(c, Phase::kOpening);
}

bool PromoteDone(const Context& c) { return Promotes(c.s) && !c.s.view->site.following; }

void ActPromoteDone(Context& c) {
  const PendingAdmin& admin = *c.s.admin;
  std::string text = c.set().self.name + " is the primary now";
  if (admin.findings)
    text += admin.force ? "; later writes at the source are lost: " + LastWrite(*admin.findings)
                        : ", with every write of the source";
  FinishAdminRequest(c, AdminStatus::kDone, std::move(text));
}

bool DemoteAsked(const Context& c) {
  return Judged(c.s) && !Promotes(c.s) && EngineFree(c.s) && MayWrite(c) && c.s.store_failures == 0;
}

void ActDemote(Context& c) {
  State& s = c.s;
  const SourceReport source = s.admin->findings->source;
  const Site own = s.view->site;
  const bool writable = source.state == SourceState::kWritable;
  s.admin->begun = true;
  s.admin->force = s.admin->force && writable;
  if (own.following && TokenOf(s, source) != Token::kOurs) {
    c.facts = "it follows already";
    if (s.standby_leader) s.standby_leader->next_attempt = c.now;
    return;
  }
  const int64_t turn = std::min(std::max(own.turn, source.site.turn) + (writable ? 0 : 1), kMaxTurn);
  c.facts = absl::StrCat("turn ", turn);
  IntendSite(c, {.id = own.id,
                 .following = true,
                 .turn = turn,
                 .successor = writable ? "" : source.site.id,
                 .end = s.admin->findings->own_end,
                 .superseded = writable});
  if (!writable && source.site.claim) s.next_site->grantee.emplace();  // X4
  if (own.following) return;
  SetPhase(c, Phase::kHandover);
  StartEngine(c, EngineOp::kCheckpoint, s.view->epoch);
}

bool DemotionUnclean(const Context& c) {
  const State& s = c.s;
  return s.next_site && !s.next_site->superseded && StoppedForHandover(s) && !s.demotion->log_end;
}

void ActDemotionUnclean(Context& c) {
  c.s.next_site.reset();
  SetPhase(c, Phase::kOpening);
  c.s.opening->in_place = true;
  if (Demoting(c.s))
    FinishAdminRequest(c, AdminStatus::kFailed,
                       "the database did not stop cleanly, so it opens again; see `mainstay logs`");
}

// A grant does not wait for a member that is down. That one has stored the demotion, so it cannot open.
bool DemotionKnown(const Context& c) {
  const Site& site = c.s.view->site;
  return site.following && site.end != 0 && !site.confirmed && !site.superseded && !c.s.next_site &&
         MayWrite(c) && UnawareMember(c.s, Granted(site) ? std::optional(c.now) : std::nullopt).empty();
}

void ActConfirmDemotion(Context& c) {
  Record r = NextRecord(c);
  r.site.confirmed = true;
  c.facts = absl::StrCat("the log ends at ", r.site.end, ", turn ", r.site.turn);
  Write(c, std::move(r), Purpose::kRenew);
}

std::string DemotionWaitsFor(const State& s) {
  if (!Demoting(s) || s.view == nullptr) return "";
  const Site& site = s.view->site;
  if (!site.following || !s.standby_leader || s.next_site) return "see `mainstay status`";
  if (s.admin->force) return s.db.source.streaming ? "" : "the cluster does not stream from the source yet";
  if (site.end == 0 || site.superseded || Granted(site)) return "";
  if (!site.confirmed || s.standby_leader->shown != ShownSite(s)) {
    const Name unaware = UnawareMember(s);
    if (unaware.empty()) return "see `mainstay status`";
    return absl::StrCat("the cluster is closed, but ", unaware,
                        " has not confirmed that; bring it back, or run ", "`mainstay forget ", unaware, "`");
  }
  if (!site.successor.empty() && s.db.source.archive && s.db.source.token_turn != site.turn)
    return "the cluster is closed, but its last log and its token are not in its archive yet";
  if (site.successor.empty() && s.db.source.offset < site.end)
    return "the cluster is closed, but the source does not have the end of its log yet";
  return "";
}

bool DemoteDone(const Context& c) { return Demoting(c.s) && DemotionWaitsFor(c.s).empty(); }

void ActDemoteDone(Context& c) {
  const Site& site = c.s.view->site;
  const SourceReport& source = c.s.admin->findings->source;
  const bool handed_over = source.mainstay ? !site.successor.empty() : site.end != 0 && !site.superseded;
  const bool waits = handed_over && source.state == SourceState::kClosed;
  FinishAdminRequest(c, AdminStatus::kDone,
                     !waits ? "this cluster follows the source"
                     : site.successor.empty()
                         ? "this cluster is closed, and the source has every write: promote the source now"
                         : "this cluster is closed: run `mainstay promote` at the source now");
}

// ---- the other site was promoted without a handover ----

bool Superseded(const Context& c) {
  const State& s = c.s;
  const SourceReport& source = s.db.source;
  if (source.state != SourceState::kWritable || s.view->site.following ||
      source.site.turn <= s.view->site.turn)
    return false;
  return !s.next_site && EngineIdle(s) && !s.db.empty && (s.phase == Phase::kPrimary || !MayBeOpen(s));
}

void ActSuperseded(Context& c) {
  State& s = c.s;
  c.facts = absl::StrCat("its turn is ", s.db.source.site.turn, ", ours ", s.view->site.turn);
  // X3: a member with less could follow the source as it is, and the others would then rewind to follow it.
  const uint64_t end = std::max(s.db.offset, s.frozen ? s.frozen_at.offset : 0);
  IntendSite(c, {.id = s.view->site.id,
                 .following = true,
                 .turn = s.db.source.site.turn,
                 .end = end,
                 .superseded = true});
  if (s.restore) EndRestore(c, "the source has been promoted");
  if (s.phase != Phase::kPrimary) return;
  SetPhase(c, Phase::kHandover);
  s.handover->step = Handover::Step::kStop;
  StartEngine(c, EngineOp::kStop, s.view->epoch);
}

}  // namespace mainstay::election
