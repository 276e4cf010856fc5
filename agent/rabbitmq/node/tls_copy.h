// Keeps the broker's checked copies of its certificate, key and CAs. Erlang loads changed files as they are, so a
// bad renewal would fail every new connection, and the next start.
//
// The copy of the CAs exists only if the certificate is fit for the links between brokers. A broker whose links
// are plain also gets one that is only fit for clients.
//
// Thread rules: one thread for each object; calls block.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_TLS_COPY_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_TLS_COPY_H_

#include <cstdint>
#include <string>
#include <utility>

#include "agent/config/config.h"
#include "lib/rabbitmq/conf/conf.h"
#include "lib/rabbitmq/erlang/client.h"

namespace mainstay::agent {

class TlsCopy {
 public:
  explicit TlsCopy(RabbitmqConfig config) : config_(std::move(config)) {}

  // Cheap while nothing changes. `in_use`: the links between brokers depend on the copies.
  void Refresh(bool in_use);
  const absl::Status& copied() const { return copied_; }  // not ok: the previous copies stay, if any
  const std::string& unfit() const { return unfit_; }     // why the copy serves only clients, or ""
  // Why the broker could not begin to use TLS with others, under a shim with these wire::StateFlags; or "".
  std::string Obstacle(uint32_t shim_flags) const;

 private:
  absl::Status Copy(bool in_use);

  const RabbitmqConfig config_;
  std::string version_, unfit_;
  absl::Status copied_;
  MonoTime check_at_;
};

// Before a start: chooses the transport, writes its files, and completes `conf`.
absl::Status PrepareTransport(const RabbitmqConfig& config, const rabbitmq::StartPlan& plan,
                              uint32_t shim_flags, rabbitmq::ConfInput* conf);
// How the agent reaches its own broker, as that was started.
absl::StatusOr<erlang::Route> RouteToBroker(const std::string& data_dir);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_TLS_COPY_H_
