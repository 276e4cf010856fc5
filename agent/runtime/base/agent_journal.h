// Log lines and audit events common to all agents, including RabbitMQ's: start, stop, reloads, server exits,
// and the entries of `mainstay why`. Journal (agent/driver/journal.h) adds those of the election.
//
// Thread rules: loop only. Nothing here blocks: both logs drop rather than wait.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_AGENT_JOURNAL_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_AGENT_JOURNAL_H_

#include <deque>
#include <map>
#include <string>

#include "agent/runtime/base/fence.h"
#include "lib/audit/audit.h"
#include "lib/election/action.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

const char* ToString(election::Role role);  // "primary"

class AgentJournal {
 public:
  // `log` may be null (audit switched off).
  explicit AgentJournal(audit::Log* log) : log_(log) {}
  virtual ~AgentJournal() = default;

  const std::deque<rpc::DecisionView>& decisions() const { return decisions_; }
  uint64_t decided() const { return decided_; }  // total count, including evicted entries

  // Adds an entry to `mainstay why` that is not an election decision, such as a failing database operation.
  void Note(const std::string& row, const std::string& sentence, election::Epoch epoch);
  virtual void Exited(const DatabaseExit& exit, election::Epoch epoch);
  void ShimChanged(const ShimFacts& facts, bool other_shim);
  void ConfigReloaded(const std::string& lines, bool ok);
  void Lifecycle(const char* action, audit::Stage stage,
                 const std::string& msg);  // "agent.start", "agent.stop"
  // Logs every unfinished "started" event as abandoned.
  virtual void Close(const char* why);

 protected:
  // A "started" audit event that awaits its end event. Both share one id, and every start gets an end.
  struct Pair {
    uint64_t of = 0;  // id of the request or operation
    audit::Event event;
    MonoTime began;
    bool open() const { return !event.id.empty(); }
  };
  void Begin(Pair* pair, uint64_t of, audit::Event event);
  // Gives `event` the pair's id and closes it.
  void End(Pair* pair, audit::Event event);
  void Abandon(Pair* pair, const char* why);

  audit::Event Event(audit::Stage stage, const char* action, std::string msg) const;
  void Write(const audit::Event& event);
  void Keep(rpc::DecisionView decision);

  election::Role role_ = election::Role::kUnknown;
  std::string last_row_;  // the reason of the next events

 private:
  audit::Log* const log_;
  std::deque<rpc::DecisionView> decisions_;
  uint64_t decided_ = 0;
  std::map<std::string, Pair> life_pairs_;  // by action
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_AGENT_JOURNAL_H_
