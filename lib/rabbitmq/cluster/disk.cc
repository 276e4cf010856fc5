#include "lib/rabbitmq/cluster/disk.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/unknown_data.h"
#include "lib/rabbitmq/cluster/plan/enum_names.h"
#include "lib/rabbitmq/control/parse.h"

namespace mainstay::rabbitmq::cluster {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxMetadata = 16 * 1024;
constexpr size_t kMaxNodesFile = 64 * 1024;

// Files that RabbitMQ creates even on a blank node (rabbit_mnesia:is_virgin_node/0 of 3.10 to 4.2).
bool ExistsOnBlankNode(const std::string& name) {
  static constexpr std::array<const char*, 8> kNames = {
      "cluster_nodes.config", "nodes_running_at_shutdown", "node-type.txt", "quorum", "coordination",
      "feature_flags",        "enabled_feature_flags",     "lost+found"};
  return std::find(kNames.begin(), kNames.end(), name) != kNames.end();
}

// Every node that has booted has message stores; schema.DAT is Mnesia's.
bool IsNodeDirectory(const std::string& dir, const std::vector<std::string>& /*names*/) {
  std::error_code error;
  return fs::exists(dir + "/msg_stores", error) || fs::exists(dir + "/schema.DAT", error);
}

absl::Status Failed(const char* what, const std::string& path, const std::error_code& error) {
  return ErrnoStatus(error.value(), what, path);
}

}  // namespace

absl::StatusOr<bool> HasBrokerData(const std::string& data_dir) {
  std::error_code error;
  for (fs::directory_iterator it(data_dir, error), end; !error && it != end; it.increment(error))
    if (!ExistsOnBlankNode(it->path().filename().string())) return true;
  if (error && error != std::errc::no_such_file_or_directory) return Failed("listing", data_dir, error);
  return false;
}

absl::Status CheckNoDataNearby(const std::string& data_dir) {
  if (IsNodeDirectory(data_dir, {})) return absl::OkStatus();
  return CheckNoUnknownData(data_dir, {.setting = "rabbitmq.data_dir", .holds_data = IsNodeDirectory});
}

std::string EncodeMetadata(const DiskMetadata& metadata) {
  return DumpJson(OrderedJson{{"v", 1},
                              {"disk", metadata.disk},
                              {"begun", EnumName(kDataOriginNames, metadata.begun)},
                              {"marker", metadata.marker},
                              {"wish", metadata.request_id},
                              {"wish_start", metadata.request_run},
                              {"wish_kind", EnumName(kRestartKindNames, metadata.restart_kind)},
                              {"accept_loss", metadata.accept_loss},
                              {"drained", metadata.drained}});
}

absl::StatusOr<DiskMetadata> DecodeMetadata(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxMetadata));
  const JsonView in(&json, "metadata");
  MAINSTAY_RETURN_IF_ERROR(in.Int("v", 1, 1).status());
  DiskMetadata out;
  MAINSTAY_ASSIGN_OR_RETURN(out.disk, in.String("disk", kMaxText));
  if (out.disk.empty()) return in.Wrong("disk", "an id");
  MAINSTAY_RETURN_IF_ERROR(ParseEnum(in, "begun", kDataOriginNames, &out.begun, "no, found or join"));
  MAINSTAY_ASSIGN_OR_RETURN(out.marker, in.StringOr("marker", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.request_id, in.StringOr("wish", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.request_run, in.StringOr("wish_start", kMaxText, ""));
  if (in.Has("wish_kind"))
    MAINSTAY_RETURN_IF_ERROR(
        ParseEnum(in, "wish_kind", kRestartKindNames, &out.restart_kind, "restart, drain or anew"));
  MAINSTAY_ASSIGN_OR_RETURN(out.accept_loss, in.BoolOr("accept_loss", false));
  MAINSTAY_ASSIGN_OR_RETURN(out.drained, in.BoolOr("drained", false));
  return out;
}

absl::Status Disk::Open() {
  const absl::StatusOr<std::string> text = ReadFile(metadata_path_, kMaxMetadata);
  if (absl::IsNotFound(text.status())) {
    MAINSTAY_RETURN_IF_ERROR(MakeDirs(DirName(metadata_path_), 0700));
    return Write(DiskMetadata{.disk = RandomHex(8)});
  }
  if (!text.ok()) return text.status();
  absl::StatusOr<DiskMetadata> metadata = DecodeMetadata(*text);
  if (!metadata.ok())
    return absl::DataLossError(absl::StrCat(metadata_path_, ": ", metadata.status().message(),
                                            "; restore the previous content, or remove the file: the disk "
                                            "then counts as a new one with pre-existing data"));
  metadata_ = *std::move(metadata);
  return absl::OkStatus();
}

absl::Status Disk::Write(const DiskMetadata& metadata) {
  if (metadata == metadata_) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(metadata_path_, EncodeMetadata(metadata) + "\n"));
  metadata_ = metadata;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> Disk::AtShutdown() const {
  const absl::StatusOr<std::string> text = ReadFile(data_ + "/nodes_running_at_shutdown", kMaxNodesFile);
  if (absl::IsNotFound(text.status())) return std::vector<std::string>();
  if (!text.ok()) return text.status();
  return rabbitmq::ParseNodesFile(*text);
}

bool Disk::OnKhepri() const {
  const absl::StatusOr<std::string> flags = ReadFile(data_ + "-feature_flags", kMaxNodesFile);
  return flags.ok() && absl::StrContains(*flags, "khepri_db");
}

absl::Status Disk::Wipe() {
  std::error_code error;
  // The files that RabbitMQ keeps beside its directory go with it.
  for (const char* suffix : {"-feature_flags", "-plugins-expand", ""}) {
    fs::remove_all(data_ + suffix, error);
    if (error) return Failed("removing", data_ + suffix, error);
  }
  MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(data_)));
  return Write(DiskMetadata{.disk = RandomHex(8)});
}

absl::Status Disk::MarkForceBoot() { return AtomicWriteFile(data_ + "/force_load", ""); }

}  // namespace mainstay::rabbitmq::cluster
