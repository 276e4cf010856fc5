// Asks the outside source for its state every second, on a thread of its own: looking up the name of another
// site can hang for longer than the probe of a healthy primary may take.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_WATCH_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_WATCH_H_

#include <memory>
#include <string>

#include "lib/base/thread.h"
#include "lib/engine/postgres/source_link.h"

namespace mainstay::engine::postgres {

class SourceWatch {
 public:
  explicit SourceWatch(const Options& options);  // without a source it starts no thread
  ~SourceWatch();
  SourceWatch(const SourceWatch&) = delete;
  SourceWatch& operator=(const SourceWatch&) = delete;

  // `unused_slot` is dropped at the source, which would otherwise keep WAL for ever; "": none.
  void Set(const std::string& system_id, const std::string& unused_slot);
  SourceAnswer Last() const;
  absl::Status LastDrop() const;
  // Waits for an answer to a question that begins now.
  absl::StatusOr<SourceAnswer> Fresh(const Canceller& canceller, MonoTime deadline);
  void Soon();

 private:
  struct Shared;
  static void Run(Shared* shared);

  std::shared_ptr<Shared> shared_;
  BoundedThread thread_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_WATCH_H_
