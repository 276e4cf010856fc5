// Sends heartbeats, notifications, and freeze and promise requests to the other members.
//
// Peers are the members in the record, those in the configuration, and any that sent a report, each at its
// newest known address. One report per peer is in flight at a time; a notification that comes meanwhile is
// merged into the next report, which is sent as soon as the first returns. The reply to a report is the
// receiver's report, so only one of two members starts the exchange each interval; the other starts it after
// 1.5 intervals of silence. Answering costs more than asking, so the roles are spread evenly (of pg-0, pg-1
// and pg-2, each asks one).
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_PEER_HUB_H_
#define MAINSTAY_AGENT_DRIVER_PEER_HUB_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agent/driver/interfaces.h"
#include "agent/instruments/agent_instruments.h"
#include "agent/runtime/base/loop.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/election/state.h"

namespace mainstay::agent {

class PeerHub {
 public:
  struct Options {
    Duration heartbeat = std::chrono::milliseconds(500);
    Duration report_timeout = std::chrono::milliseconds(1000);
    Duration ask_timeout = std::chrono::milliseconds(1000);
    std::map<election::Name, std::string> configured;  // address by name
  };
  struct Sink {
    std::function<election::PeerReport()> describe;
    std::function<void(election::Event)> event;
  };
  PeerHub(Loop* loop, PeerLink* link, Options options, Sink sink, metrics::AgentInstruments* instruments);

  void Start();
  void Stop();
  // Updates the peer addresses from the core's state. Cheap; call it when the record or the peers changed.
  void Learn(const election::State& state);
  // Other members that the configuration names.
  void Configure(std::map<election::Name, std::string> configured, const election::State& state);
  // Notes an incoming report.
  void Heard(const election::PeerReport& report);

  // A sentence for each member that refuses this one, or with which no report was exchanged for a long time.
  std::vector<std::string> Warnings() const;

  void Notify(const election::Notify& notify);
  void SendFreeze(const election::SendFreeze& ask);
  void SendPromise(const election::SendPromise& ask);

 private:
  struct Member {
    std::string address;
    MonoTime heard;
    absl::Status failure;  // of the last report to it; ok once it was heard again
    MonoTime failing_since;
    bool in_flight = false;
    bool again = false;         // send another report when the one in flight returns
    bool lock_changed = false;  // flag of that next report, as is `take`
    bool take = false;
  };
  bool Learned(const election::State& state) const;
  void Beat();
  void Send(const election::Name& name, bool lock_changed, bool take);
  void Returned(const election::Name& name, const absl::StatusOr<election::PeerReport>& answer);
  std::string AddressOf(const election::Name& name, const std::string& given) const;
  void Count(const char* call, const absl::Status& status);

  Loop* const loop_;
  PeerLink* const link_;
  Options options_;
  const Sink sink_;
  metrics::AgentInstruments* const instruments_;
  election::Name self_;
  std::map<election::Name, Member> members_;
  std::string kept_;  // the addresses last passed to PeerLink::Keep
  // The inputs of the last Learn; most steps change neither.
  std::shared_ptr<const election::Record> learned_record_;
  std::vector<std::pair<election::Name, std::string>> learned_peers_;
  bool running_ = false;
  TimerId beat_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_PEER_HUB_H_
