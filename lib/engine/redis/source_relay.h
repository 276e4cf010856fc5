// Carries the replication stream from the outside source to the standby leader's server, which takes this relay on
// loopback for its primary. The server could connect by itself, but then:
// - it would accept any full resync, even that of a source which restarted empty;
// - it would verify no name in the source's certificate;
// - it would skip the commands that it does not know (info/stream_gate.h);
// - its acknowledgements would satisfy WAIT, and the source's Sentinels would find and promote it;
// - without a link it would refuse its own replicas. So while there is no source, the relay is a silent primary.
// The stream itself passes unchanged, so that ids and offsets stay the source's.
//
// Thread rules: the engine's worker. The relay has a thread from the first Listen on.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_RELAY_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_RELAY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/thread.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/conf/options.h"
#include "lib/engine/redis/info/stream_gate.h"

namespace mainstay::engine::redis {

class SourceRelay {
 public:
  struct Order {
    std::string address;  // "": be a silent primary
    std::string site_id;
    // Asks for one full resync, from this process while it has this history.
    std::string copy_run_id, copy_replid;
    CommandNames known;  // to the local server
  };
  enum class Step : uint8_t { kSilent, kOrdered, kRelays };
  struct State {
    Step step = Step::kSilent;
    std::string address;
    // That ended the last order. OutOfRange: only a full resync would do. Unimplemented: the gate's stop.
    absl::Status failure;
    MonoTime heard_at;  // the last bytes from the source
  };

  explicit SourceRelay(const Options& options);
  ~SourceRelay();
  SourceRelay(const SourceRelay&) = delete;
  SourceRelay& operator=(const SourceRelay&) = delete;

  absl::StatusOr<HostPort> Listen();
  const std::string& password() const;  // that the server must give
  bool Is(const std::string& host, int64_t port) const { return host == at_.host && port == at_.port; }

  // Ends the server's link, so that it connects again and gets the new one. An order lasts until an attempt fails.
  void Follow(Order order);
  void Silence();
  State state() const;

 private:
  struct Shared;
  class Link;

  const std::shared_ptr<Shared> shared_;
  HostPort at_;
  BoundedThread thread_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_RELAY_H_
