// The thread-safe API of RabbitMQ's agent: rpc::AgentInterface over its view and its cluster maintenance.
//
// Thread rules: any thread, as rpc::AgentInterface says; Put on the loop.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_AGENT_API_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_AGENT_API_H_

#include <functional>
#include <string>
#include <utility>

#include "agent/runtime/base/loop_api.h"

namespace mainstay::agent {

class RabbitmqApi : public LoopApi {
 public:
  using SubmitFn = std::function<void(const rpc::AdminCommand&, std::function<void(rpc::AdminAnswer)>)>;
  using Facts = std::function<absl::StatusOr<std::string>()>;
  // `submit` is called on the loop, `facts` by any thread.
  RabbitmqApi(AsioLoop* loop, SubmitFn submit, Facts facts)
      : LoopApi(loop, &status_, /*max_waiting=*/64), submit_(std::move(submit)), facts_(std::move(facts)) {}

  void Put(rpc::StatusView view) { status_.Put(std::move(view)); }

  absl::StatusOr<std::string> BrokerFacts() override { return facts_(); }

  // RabbitMQ elects no primary, so its agents never make these calls.
  void OnReport(election::PeerReport, std::function<void(election::PeerReport)> done) override { done({}); }
  void OnFreeze(election::FreezeAsked, std::function<void(election::FreezeAnswered)> done) override {
    done({});
  }
  void OnPromise(election::PromiseAsked, std::function<void(election::PromiseAnswered)> done) override {
    done({});
  }

 private:
  void Execute(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) override {
    submit_(command, std::move(done));
  }

  const SubmitFn submit_;
  const Facts facts_;
  ViewBoard status_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_AGENT_API_H_
