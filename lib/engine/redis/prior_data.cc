// Pre-existing data: files from a server that ran without Mainstay (migration), or from a restored backup. A
// new cluster is bootstrapped from them if only one member has any. They are never overwritten: a member
// moves them aside before its first resync.
#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {
namespace {

using std::chrono::seconds;

constexpr char kOld[] = "old-";  // prefix of a folder in the data directory; Unix time follows
constexpr char kDelete[] = "delete it when it is no longer needed";

bool IsOld(absl::string_view name) {
  return absl::ConsumePrefix(&name, kOld) && !name.empty() &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)); });
}

}  // namespace

// Runs at each probe until the member joins a cluster, because an operator may add or remove files.
void RedisEngine::SeePriorData(bool running) {
  const bool never = data_.cluster_id.empty() && !data_.reinit;
  if (!never && !data_.prior) {
    const std::lock_guard<std::mutex> guard(mutex_);
    prior_data_.clear();
    return;
  }
  if (!never && data_.prior && running) return;
  const AofFiles aof = ReadAofFiles(options_.data_dir, AofName(ActiveSettings()));
  const RdbFile rdb = ReadRdbFile(options_.data_dir);
  DataState next;
  std::string told;
  if (HoldData(aof, rdb)) {
    next = data_;
    next.prior = next.unopened = true;
    if (never) next.cluster_id = RandomHex(8);
    if (never) next.nonce = RandomHex(8);
    next.replids.clear();
    next.terms.clear();
    // An AOF has no replication id.
    const bool tells = aof.state == FileState::kMissing && !rdb.replid.empty();
    if (tells) AddHistory(&next, rdb.replid);
    told = absl::StrCat(options_.data_dir, " has pre-existing data, last written at ",
                        FormatUtcSeconds(std::max(aof.changed_ns, rdb.changed_ns) / 1000000));
  }
  if (next != data_) Keep(next);
  const std::lock_guard<std::mutex> guard(mutex_);
  prior_data_ = std::move(told);
}

// The id by which members compare pre-existing data: their replication id, or else this copy's nonce.
std::string RedisEngine::PriorHistory() const {
  if (!data_.prior) return "";
  return data_.replids.empty() ? data_.nonce : data_.replids.back();
}

absl::Status RedisEngine::PutPriorAside() {
  const std::string folder = absl::StrCat(kOld, UnixMillis() / 1000);
  MAINSTAY_RETURN_IF_ERROR(PutAside(folder));
  Log(LogLevel::kWarn, "redis", "data from before this member joined the cluster were moved aside",
      {{"folder", absl::StrCat(options_.data_dir, "/", folder)}});
  next_old_look_ = MonoTime();
  return absl::OkStatus();
}

// Moves pre-existing data aside before the member's first resync. They may also still be here if an agent of
// 0.1.0 had begun that resync.
absl::Status RedisEngine::ClearForCopy(const Target& target, MonoTime deadline) {
  const bool copying = data_.reinit && data_.nonce.empty() && !data_.cleared;
  if (!data_.prior && !copying) return absl::OkStatus();
  if (!data_.prior &&
      !HoldData(ReadAofFiles(options_.data_dir, AofName(ActiveSettings())), ReadRdbFile(options_.data_dir)))
    return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(AwaitPrimary(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(StopProcess(deadline));
  MAINSTAY_RETURN_IF_ERROR(PutPriorAside());
  DataState next;
  next.reinit = next.cleared = true;
  next.cluster_id = target.cluster_id;
  return SaveDataState(next);
}

void RedisEngine::SeeOldFolders() {
  if (BootClock().Now() < next_old_look_) return;
  next_old_look_ = BootClock().Now() + seconds(30);
  std::vector<std::string> told;
  std::error_code error;
  for (std::filesystem::directory_iterator i(options_.data_dir, error), end; !error && i != end;
       i.increment(error)) {
    const std::string path = i->path().string(), name = i->path().filename().string();
    if (IsOld(name))
      told.push_back(
          absl::StrCat(path, " has the data from before this member joined the cluster: ", kDelete));
    if (name == kDamagedFolder)
      told.push_back(absl::StrCat(
          path, " has saved data with which ", options_.program, " did not start: ",
          damaged_.has_value() ? "they are deleted when the copy from the primary is complete" : kDelete));
  }
  std::sort(told.begin(), told.end());
  const std::lock_guard<std::mutex> guard(mutex_);
  old_folders_ = std::move(told);
}

void RedisEngine::RescanFolders() {
  next_old_look_ = MonoTime();
  SeeOldFolders();
}

}  // namespace mainstay::engine::redis
