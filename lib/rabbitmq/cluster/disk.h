// Detects an empty or replaced disk and wipes a member's data. The agent keeps a metadata file on the same
// volume as the broker's data: a disk id, the origin of the data, their cluster, and any pending request.
//
// A disk without that file is new. Data without it predate Mainstay and are kept.
//
// Errors: those of lib/base/file.h; kDataLoss for a damaged metadata file, in which case nothing is changed.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_DISK_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_DISK_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/rabbitmq/cluster/plan/facts.h"

namespace mainstay::rabbitmq::cluster {

// Whether RabbitMQ would consider a node with this data directory to have data.
absl::StatusOr<bool> HasBrokerData(const std::string& data_dir);
// FailedPrecondition: no node has run in this data directory, and another one's data are nearby (unknown_data.h).
absl::Status CheckNoDataNearby(const std::string& data_dir);

struct DiskMetadata {
  std::string disk;
  DataOrigin begun = DataOrigin::kNo;
  std::string marker;
  // A pending request and the broker run it applies to. It expires with that run, except for kReinitialize.
  std::string request_id, request_run;
  RestartKind restart_kind = RestartKind::kRestart;
  bool accept_loss = false;  // of kReinitialize
  bool drained = false;      // this agent drained it
  friend bool operator==(const DiskMetadata&, const DiskMetadata&) = default;
};
std::string EncodeMetadata(const DiskMetadata& metadata);
absl::StatusOr<DiskMetadata> DecodeMetadata(absl::string_view text);

class Disk {
 public:
  // `data`: RabbitMQ's own directory (RABBITMQ_MNESIA_DIR); `metadata_path`: a file on the same volume.
  Disk(std::string data, std::string metadata_path)
      : data_(std::move(data)), metadata_path_(std::move(metadata_path)) {}

  // Reads the metadata file, or creates it.
  absl::Status Open();
  const DiskMetadata& metadata() const { return metadata_; }
  absl::Status Write(const DiskMetadata& metadata);

  absl::StatusOr<bool> HasData() const { return HasBrokerData(data_); }
  absl::Status CheckNearby() const { return CheckNoDataNearby(data_); }
  // Nodes that ran when this one stopped; empty: not known.
  absl::StatusOr<std::vector<std::string>> AtShutdown() const;
  // Whether the broker uses Khepri, according to the feature flags that it stores beside its data.
  bool OnKhepri() const;
  // Deletes the data and assigns a new disk id. The broker must be stopped.
  absl::Status Wipe();
  absl::Status MarkForceBoot();

 private:
  const std::string data_, metadata_path_;
  DiskMetadata metadata_;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_DISK_H_
