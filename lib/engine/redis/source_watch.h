// Surveys the outside source once a second on a thread of its own, so that a source that is far away or silent
// delays no probe. Without a source there is no thread.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_WATCH_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_WATCH_H_

#include <memory>
#include <optional>
#include <string>

#include "lib/base/thread.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/source_survey.h"

namespace mainstay::engine::redis {

class SourceWatch {
 public:
  explicit SourceWatch(const Options& options);
  ~SourceWatch();
  SourceWatch(const SourceWatch&) = delete;
  SourceWatch& operator=(const SourceWatch&) = delete;

  void Set(const std::string& cluster_id, const std::string& replid);  // as for SourceSurvey::Ask
  // A source that this cluster has closed is told to follow this address, if it follows another.
  void ReturnTo(std::optional<HostPort> address);
  void Soon();
  SourceAnswer Last() const;
  // The answer of a survey that begins after this call.
  absl::StatusOr<SourceAnswer> Fresh(const Canceller& canceller, MonoTime deadline);

 private:
  struct Shared;
  static void Run(Shared* shared);

  const std::shared_ptr<Shared> shared_;
  BoundedThread thread_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_WATCH_H_
