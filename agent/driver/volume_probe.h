// How StorageWatch measures a member's volumes.
#ifndef MAINSTAY_AGENT_DRIVER_VOLUME_PROBE_H_
#define MAINSTAY_AGENT_DRIVER_VOLUME_PROBE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "lib/base/time.h"

namespace mainstay::agent {

struct VolumeProbe {
  // Returns how long a test write took, also if it failed. May block.
  std::function<Duration(absl::Status* outcome)> write;
  // A running total of the operations completed by the volume that holds up the test writes. Does not block. It
  // stands still if the file system has no block device, as with NFS. May be null.
  std::function<uint64_t()> operations;
};

// Overwrites and syncs the file `<data_dir>.mainstay.probe`. If the entry `log_folder` of the data directory is a
// link to another volume, it syncs an unnamed file there too. `log_folder` may be null.
VolumeProbe ProbeVolumesOf(const std::string& data_dir, const char* log_folder);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_VOLUME_PROBE_H_
