// Gives a broker the definitions of rabbitmq.definitions_file, once after each of its starts, and keeps
// clients away until that is done. What the broker refuses is reported in status, log and audit log; it keeps
// nothing else out.
//
// Each member does it for its own broker, as RabbitMQ's own load_definitions did: quorum queues then find the
// members that have come up since. Costs nothing without the file. Thread rules: loop only.
#ifndef MAINSTAY_AGENT_RABBITMQ_DEFINITIONS_LOADER_H_
#define MAINSTAY_AGENT_RABBITMQ_DEFINITIONS_LOADER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/driver/loop.h"
#include "agent/driver/worker.h"
#include "agent/rabbitmq/node/interfaces.h"
#include "lib/audit/audit.h"
#include "lib/rabbitmq/definitions/loading.h"

namespace mainstay::agent {

class DefinitionsLoader {
 public:
  struct Parts {
    Loop* loop = nullptr;
    audit::Log* audit = nullptr;  // null: none
    NodePort* node = nullptr;
    std::function<void()> changed;  // what is shown is another
    // An Event of the pod, from a thread of ours; may be empty.
    std::function<void(const std::string& reason, const std::string& note)> event;
  };
  DefinitionsLoader(const Config& config, Parts parts);

  void Begin();
  // After each poll of the node: begins what is due.
  void OnNode();
  // What was refused, and why nothing could be loaded: a sentence each.
  std::vector<std::string> Warnings() const;
  // False: a thread was left behind.
  bool End(Duration patience);

 private:
  struct Result {
    absl::Status status;
    std::optional<rabbitmq::LoadReport> report;
    bool loaded = false;  // now, not by an agent before this one
  };
  static Result Work(const RabbitmqConfig& config, std::optional<rabbitmq::LoadReport> known);
  static std::vector<std::string> Sentences(const RabbitmqConfig& config, const rabbitmq::LoadReport& report,
                                            size_t most);
  void Ended(const Result& result);
  void LogLoaded() const;

  const RabbitmqConfig config_;
  const Parts parts_;
  std::unique_ptr<ThreadWorker> worker_;  // null: nothing is done
  bool ended_ = false;
  uint64_t run_ = 0;  // NodeView::starts that the rest is about
  MonoTime due_;
  std::optional<rabbitmq::LoadReport> report_;  // nothing: this run was not served yet
  std::string problem_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_DEFINITIONS_LOADER_H_
