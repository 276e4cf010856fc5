// Uploads parts while the next one is filled, each over a connection of its own.
//
//   uploads.part()->append(...);
//   MAINSTAY_RETURN_IF_ERROR(uploads.Start(name, on_stored));  // as often as needed
//   MAINSTAY_RETURN_IF_ERROR(uploads.Finish());
//
// With one lane, or a store without further connections, Start uploads on the caller's thread.
// Memory: a part for each lane. Errors: those of the storage, at a later call; after one only the destructor.
// Thread rules: one thread, which also calls `on_stored`, in order. The store's Interrupt ends all uploads.
#ifndef MAINSTAY_LIB_BACKUP_PART_UPLOADS_H_
#define MAINSTAY_LIB_BACKUP_PART_UPLOADS_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/backup/pipeline.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr size_t kUploads = 4;

class PartUploads {
 public:
  PartUploads(store::ObjectStore* store, size_t lanes)
      : store_(store), lanes_(lanes), pipeline_("upload", lanes) {}
  // Interrupts the uploads that still run.
  ~PartUploads();

  std::string* part() { return &lanes_[pipeline_.next()].part; }  // empty again after Start
  absl::Status Start(const std::string& name, std::function<void()> on_stored);
  // Takes the results of the uploads that have ended, and waits only if no lane is free.
  absl::Status Collect();
  // Ok: all parts are stored.
  absl::Status Finish();

 private:
  struct Lane {
    std::shared_ptr<store::ObjectStore> connection;
    std::string part;
    std::function<void()> on_stored;
  };
  absl::Status AwaitOldest();

  store::ObjectStore* const store_;
  std::vector<Lane> lanes_;
  Pipeline pipeline_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PART_UPLOADS_H_
