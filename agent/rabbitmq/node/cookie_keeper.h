// Makes the running broker follow the configured Erlang cookie, without a restart.
//
// Erlang checks the cookie only when a connection opens, so a node can change it and keep its links. But a
// link that breaks between nodes of different cookies stays broken, so a node switches only when the agents
// of all nodes that it is connected to have the same file. Each agent leaves a digest of its file in its
// broker, where only those who already have the cookie can read it. A member that is down or cut off holds
// nobody up: it follows its own file, and rejoins once that is the same.
//
// Keep blocks, and uses one thread. No result or log line contains the cookie or its digest.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_COOKIE_KEEPER_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_COOKIE_KEEPER_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::agent {

class CookieKeeper {
 public:
  // `broker` must outlive this object. `home_file` is the copy that the broker's own tools read.
  CookieKeeper(erlang::Caller* broker, std::string node, std::string file, std::string home_file)
      : broker_(broker), node_(std::move(node)), file_(std::move(file)), home_file_(std::move(home_file)) {}

  // Without `thorough` it only reads the file, unless that has changed or there is a problem.
  // An error is the broker's: nothing was found out.
  absl::Status Keep(bool thorough);
  // Call for each new connection: the broker may have restarted.
  void Reset() { announced_.clear(); }
  // Why the broker could not rejoin its cluster if it restarted now; "": it could.
  const std::string& problem() const { return problem_; }

 private:
  struct Peers {
    std::vector<std::string> other;   // nodes whose agents have another file
    std::vector<std::string> silent;  // nodes whose agents have not told
  };
  absl::Status Announce(const std::string& cookie);
  absl::StatusOr<Peers> AskPeers();
  absl::StatusOr<std::string> Follow(const std::string& cookie);
  absl::StatusOr<erlang::Term> CallWithSecret(const char* function, std::vector<erlang::Term> arguments);

  erlang::Caller* const broker_;
  const std::string node_, file_, home_file_;
  std::string announced_;  // the cookie whose digest the broker has; "": none
  erlang::Term digest_;
  std::string settled_;  // the cookie that file and broker last had in common
  std::string problem_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_COOKIE_KEEPER_H_
