// Patroni's REST requests that change something: switchover, failover, restart, reload, reinitialize and
// /config. Authorizes each request, forwards it to the primary's agent over gRPC if necessary, and stores
// scheduled ones in a file until they are due. Each request writes the same audit lines as its gRPC call.
//
// Thread rules: loop only, including replies. Nothing here blocks: a short-lived thread writes the file.
#ifndef MAINSTAY_AGENT_HTTP_CHANGES_H_
#define MAINSTAY_AGENT_HTTP_CHANGES_H_

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "agent/config/config.h"
#include "agent/http/access.h"
#include "agent/patroni/requests.h"
#include "agent/patroni/schedule.h"
#include "lib/base/log.h"
#include "lib/http/server.h"
#include "lib/rpc/admin_forward.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/server.h"

namespace mainstay::agent {

class HttpChanges {
 public:
  struct Parts {
    boost::asio::io_context* loop = nullptr;
    rpc::AgentInterface* api = nullptr;
    std::function<void(const rpc::CallRecord&)> audit;  // may be empty
    std::shared_ptr<rpc::TlsFiles> tls;                 // of the members' connections; null: none
    std::string schedule_file;                          // "" : schedules are not persisted
    const patroni::Options* options = nullptr;
  };
  explicit HttpChanges(Parts parts);
  ~HttpChanges();

  // Reads the schedule file. Blocks on the disk, so call it only at startup.
  void Load();
  absl::Status Configure(const Config& config) { return access_.Configure(config); }
  // Handles a POST, PUT, PATCH or DELETE to one of Patroni's paths.
  void Answer(const http::Request& request, http::Reply reply);
  const Schedules& schedules() const { return schedules_; }

 private:
  // The state of one request until it is answered.
  struct Job {
    http::Request request;
    http::Reply reply;
    HttpActor actor;
    std::shared_ptr<const rpc::StatusView> view;
    std::string method;  // "POST /switchover", for the audit log
  };
  using AnswerFn = std::function<void(const rpc::AdminAnswer&)>;

  patroni::Facts FactsNow(const rpc::StatusView& view) const;
  void Denied(const http::Request& request, const http::Response& refused, const std::string& who);
  // Returns true, after replying 403, if the caller's role does not allow `verb`.
  bool Forbids(const std::shared_ptr<Job>& job, rpc::AdminVerb verb);
  void Dispatch(const std::shared_ptr<Job>& job);
  void Switchover(const std::shared_ptr<Job>& job, bool failover);
  void Switch(const std::shared_ptr<Job>& job, const patroni::SwitchoverRequest& ask);
  void Restart(const std::shared_ptr<Job>& job);
  void Reload(const std::shared_ptr<Job>& job);
  void Reinitialize(const std::shared_ptr<Job>& job);
  void Config(const std::shared_ptr<Job>& job, bool replace);
  void Unschedule(const std::shared_ptr<Job>& job, bool restart);

  // Runs `command` on this member and writes its audit lines. With `of_leader` it is forwarded to the primary
  // or, for a failover, to the target.
  void Run(const std::shared_ptr<Job>& job, rpc::AdminCommand command, bool of_leader, AnswerFn answered);
  void Forward(const rpc::AdminCommand& command, const std::string& to, const std::string& expected,
               const AnswerFn& answered);

  void PersistSchedules(Schedules next, std::function<void(const absl::Status&)> done);
  void ArmSchedule();
  void Due();
  void RunRestart(const ScheduledRestart& what);
  std::shared_ptr<Job> ScheduledJob(const char* method, const std::string& actor);
  void Drop(const std::shared_ptr<Job>& job, rpc::AdminVerb verb, const std::string& why);
  void RunSwitchover(const ScheduledSwitchover& what);

  const Parts parts_;
  HttpAccess access_;
  Schedules schedules_;
  bool saving_ = false;
  std::unique_ptr<boost::asio::steady_timer> timer_;  // only while something is scheduled
  rpc::AdminForward forward_;
  LogLimiter denied_{std::chrono::seconds(1)};
  // Lets another thread post to the loop for as long as this object exists.
  struct Gate {
    std::mutex mu;
    boost::asio::io_context* loop = nullptr;  // null once HttpChanges is destroyed
  };
  static bool Gone(const std::weak_ptr<Gate>& gate);
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_CHANGES_H_
