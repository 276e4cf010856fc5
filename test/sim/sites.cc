// What must hold between two sites, and what people do there. By the name that a violation prints:
// - early_token (X1): A database shows a token only when every member has had the demotion on its disk
// - two_sites (X2, X4): Never can two sites acknowledge writes, copies included
// - token_twice (X4): A site and its copy do not both use one token
// - lost_in_move (X2, X3): A site that opens after the other has all that the other acknowledged last
// - discarded (X3): A following site rewinds what it acknowledged itself only after `demote --accept-loss`, or
//   if the other site has it
// - two_histories: Only one site ever writes to a branch
// - empty_follower: A blank cluster with a source never creates an empty database
// A flag of `promote` or `failover` suspends two_sites and lost_in_move until both sites are in order again.
#include <algorithm>

#include "lib/election/site_token.h"
#include "lib/election/successor_text.h"
#include "test/sim/world.h"

namespace mainstay::sim {

using election::AdminKind;

static std::string Text(Log log) { return std::to_string(log.branch) + "/" + std::to_string(log.end); }

// Once the second site follows, people name it as the source of the first.
void World::ConfigureSource() {
  if (has_source_) return;
  has_source_ = true;
  for (Node& n : nodes_) {
    if (!n.agent_up) continue;
    auto set = std::make_shared<election::Settings>(*n.state.set);
    set->has_source = true;
    n.settings = n.state.set = std::move(set);
  }
}

void World::NoteDecision(int m, std::string_view row) {
  const auto& admin = nodes_[m].state.admin;
  if (row == "promote.start") {
    const bool flag = admin && (admin->force || admin->source_stopped);
    (flag ? stats_.flagged : stats_.proven)++;
    if (flag) sites_->flagged = sites_->ever_flagged = true;
    if (!flag) CheckTokenUse(m);
    Reached(Moment::promote_begun, m);
  } else if (row == "demote.start") {
    if (admin && admin->force) loss_accepted_ = true;
    if (Following() && nodes_[m].state.next_site) stats_.given_back++, CheckTokenUse(m);
    Reached(Moment::demote_begun, m);
  } else if (row == "source.refuse") {
    const election::State& s = nodes_[m].state;
    stats_.contested += election::TokenOf(s, s.db.source) == election::Token::kTaken ? 1 : 0;
  } else if (row == "source.term") {
    Reached(Moment::site_sent, m);
  } else if (row == "source.superseded") {
    stats_.superseded++;
  } else if (row == "source.rejoin") {
    Reached(Moment::rejoining, m);
  }
}

// The store has accepted a record of member m.
void World::NoteSite(int m, const Record* before) {
  std::string why;
  if (sites_->flagged && now_ > std::max(forced_until_, other_->forced_until_) && GoodSites(&why)) {
    sites_->flagged = false;
    sites_->writer = Following() ? other_->Writer() : Writer();
  }
  const election::Site& site = record_->site;
  // The limit of X4: people put back a record from before the grant, and a member that had missed the grant took
  // it over, without hearing from one that had not.
  if (restored_ > 0 && FirstSite().copy_ != nullptr && election::Offers(site) &&
      nodes_[m].stored_site < tokens_[site.turn].granted)
    sites_->flagged = sites_->ever_flagged = true;
  if (before == nullptr || before->site.since == site.since) return;
  NoteToken(before->site);
  uint32_t members = 0;
  for (const election::Member& member : record_->members) members |= 1u << Index(member.name);
  demoted_with_.emplace(site.since, members);
  if (site.following && !before->site.following) kept_ = logs_.Common(nodes_[m].db.log, acked_);
  Reached(Moment::site_recorded, m);
}

// The record's site has changed.
void World::NoteToken(const election::Site& before) {
  const election::Site& site = record_->site;
  if (site.successor.empty()) return;
  TokenInfo& token = tokens_[site.turn];
  // A takeover from a record that was put back brings a later term of the same token, which is no demotion.
  const bool demotion = !site.confirmed && !election::Granted(site);
  if (demotion && (before.turn != site.turn || before.successor.empty()))
    token.since = std::max(token.since, site.since);
  if (election::Granted(site) && token.granted == 0) token.granted = site.since;
}

// The database shows the site of the operation under way.
void World::Show(int m) {
  Node& n = nodes_[m];
  const election::Site& site = n.engine.op.site;
  n.db.shown.claim = site.claim;
  const bool news = n.db.shown != site;
  n.db.shown = site;
  if (!news || site.successor.empty()) return;
  const Epoch since = std::min(site.since, tokens_[site.turn].since);  // a grant has a later term
  for (const Node& member : nodes_) {
    const bool recorded =
        (demoted_with_[since] >> member.index & 1) != 0 && record_->FindMember(member.name) != nullptr;
    if (recorded && member.stored_site < since)
      return Fail("early_token",
                  n.name + " shows a token, and " + member.name + " has not stored the demotion");
  }
  Trace(m, "DB shows the %s of turn %lld", election::Offers(site) ? "offer" : "token",
        static_cast<long long>(site.turn));
  Reached(Moment::token_shown, m);
}

void World::CheckSiteOpens(int m) {
  const Node& n = nodes_[m];
  const Log log = n.db.log;
  if (sites_->written_at.emplace(log.branch, site_).first->second != site_)
    return Fail("two_histories", n.name + " writes to the branch of the other site");
  if (sites_->writer != Writer() && !sites_->flagged) {
    for (const World* site : AllSites()) {
      if (site == nullptr || site == this || logs_.Contains(log, site->acked_)) continue;
      return Fail("lost_in_move",
                  n.name + " opens at " + Text(log) + " without the other site's " + Text(site->acked_));
    }
    if (Protected(n.db.epoch)) heads_ = {other_->acked_};
  }
  sites_->writer = Writer();
  last_opened_ = m;
  acked_ = log;
  kept_ = {};
  loss_accepted_ = false;
}

void World::CheckSiteAckers() {
  const auto acker = [](const World& w) {
    for (int m = 0; m < w.plan_.members; m++)
      if (w.CanAck(m) && (w.Protected(w.nodes_[m].db.epoch) || !w.PastDeadline(m))) return m;
    return -1;
  };
  if (sites_->flagged || acker(*this) < 0) return;
  for (const World* site : AllSites()) {
    if (site == nullptr || site == this || acker(*site) < 0) continue;
    Fail("two_sites", nodes_[acker(*this)].name + " can acknowledge writes, and so can another site");
  }
}

// Member m is about to keep no more of its log than `upstream` has.
void World::CheckDiscard(int m, Log upstream) {
  const Log kept = sites_->ToLastWrite(kept_);
  if (loss_accepted_ || !logs_.Contains(nodes_[m].db.log, kept) || logs_.Contains(upstream, kept)) return;
  const auto it = sites_->written_at.find(kept.branch);
  if (it == sites_->written_at.end() || it->second != site_) return;
  for (const Node& n : other_->nodes_)
    if (n.db.exists && !n.db.broken && logs_.Contains(n.db.log, kept)) return;
  Fail("discarded",
       nodes_[m].name + " discards the acknowledged " + Text(kept) + " to follow " + Text(upstream));
}

// People gave up what this site acknowledged so far.
void World::GiveUpWrites() { kept_ = acked_ = {}; }

// The standby leader streams from the other site's primary, and all others stream from it and know the record.
bool World::GoodFollower(std::string* why) const {
  const int from = other_->Primary();
  if (Foreign()) return *why = "the source does not follow", nodes_[0].db.Linked();
  if (!present_ || damaged_ || !Following()) return *why = "no record that says that it follows", false;
  const int p = Index(record_->holder_name);
  const Database& d = nodes_[p].db;
  if (!d.leads || !d.Linked() || d.epoch != record_->epoch || nodes_[p].state.next_site)
    return *why = "the standby leader does not stream", false;
  if (!logs_.Contains(other_->nodes_[from].db.log, d.log) ||
      d.log.end + 200 < other_->nodes_[from].db.log.end)
    return *why = "the standby leader does not keep up", false;
  for (const Node& n : nodes_) {
    if (!n.member) continue;
    if (n.db.writable) return *why = n.name + " accepts writes", false;
    if (n.durable.site != record_->site) return *why = n.name + " has not stored the site", false;
    if (n.index != p && (!n.db.rx || n.db.conn_to != p || n.db.conn_epoch != d.epoch))
      return *why = n.name + " does not stream from the standby leader under its epoch", false;
  }
  if (!other_->Foreign() && record_->site.turn < other_->record_->site.turn)
    return *why = "the follower does not know the turn", false;
  return true;
}

bool World::GoodSites(std::string* why) const {
  const World& writer = other_->CanAck(other_->Primary()) || Following() ? *other_ : *this;
  const bool writes = writer.Foreign() ? (*why = "the source is closed", writer.CanAck(0)) : writer.Good(why);
  return writes && writer.other_->GoodFollower(why);
}

void World::Move(AdminKind kind, bool accept_loss, bool source_stopped) {
  election::AdminAsked a;
  a.kind = kind;
  a.force = accept_loss;
  a.source_stopped = source_stopped;
  Admin(record_ == nullptr ? 0 : Index(record_->holder_name), std::move(a));
}

// People do what `status` and the refusals tell them. As a rule they open without proof only where a flag was
// used before.
void World::PutSitesRight() {
  const int64_t seconds = (now_ - live_since_) / kSec;
  if (seconds % 10 != 3 + 5 * site_ || record_ == nullptr) return;
  const Node& holder = nodes_[Index(record_->holder_name)];
  const bool source_writes = other_->CanAck(other_->Primary());
  const bool late = seconds > live_bound_ / kSec / 3;
  const auto knows_better = [&](const Node& n) {
    return n.durable.record_epoch > record_->epoch && n.durable.site.since > record_->site.since;
  };
  if (restored_ > 0 && present_ && holder.state.lead && late &&
      std::any_of(nodes_.begin(), nodes_.end(), knows_better)) {
    Trace(holder.index, "PEOPLE stop the holder of an old record, and delete that");
    StopAgent(holder.index);
    DeleteLock();
    Push(now_ + Lease(), Ev::kAgentStart, holder.index);
  } else if (!Following()) {
    if (source_writes && late) Move(AdminKind::kDemote, true);
  } else if (source_writes) {
    if (holder.diverged && !holder.db.Linked() && seconds > 20) Move(AdminKind::kDemote, true);
  } else if (other_->Following() || other_->Foreign()) {
    // A closed source is not cloned, so one that has recycled the log which its successor lacks must open again.
    const Database& successor = other_->nodes_[other_->Primary()].db;
    const bool recycled =
        successor.log.end < holder.db.log.end && !HasLogFrom(holder.index, successor.log.end);
    // Nor is anything rewound from it, such as a successor that had not followed its last failover.
    const bool diverged = !record_->site.successor.empty() && !logs_.Contains(holder.db.log, successor.log) &&
                          !logs_.Contains(successor.log, holder.db.log);
    // An old record that nobody knew to be old can take back a promotion whose token is used up.
    const bool put_back = restored_ > 0 || other_->restored_ > 0;
    // The incarnation that was granted the token is gone, and people know that no copy runs.
    const bool taken = holder.agent_up && holder.state.standby_leader &&
                       election::TokenOf(holder.state, holder.state.db.source) == election::Token::kTaken;
    // A former primary with a longer log than its standby leader keeps that log, and so confirms no demotion.
    const bool unconfirmed =
        !record_->site.confirmed && !record_->site.successor.empty() &&
        std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& n) {
          return n.db.log.end > holder.db.log.end && !logs_.Contains(n.db.log, holder.db.log);
        });
    Move(AdminKind::kPromote,
         late && (sites_->ever_flagged || recycled || diverged || put_back || taken || unconfirmed));
  }
}

}  // namespace mainstay::sim
