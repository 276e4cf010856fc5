#include "lib/engine/redis/data_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"

namespace mainstay::engine::redis {
namespace {

// Names of the directory's entries that match `fits`; none if it cannot be read.
template <typename Fits>
std::vector<std::string> Entries(const std::string& dir, Fits fits) {
  std::vector<std::string> out;
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  while (d != nullptr) {
    const dirent* entry = readdir(d.get());
    if (entry == nullptr) break;
    if (fits(absl::string_view(entry->d_name))) out.emplace_back(entry->d_name);
  }
  return out;
}

void Remove(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error)
    Log(LogLevel::kWarn, "redis", "a file or folder could not be removed: delete it by hand",
        {{"path", path}, {"error", error.message()}});
}

absl::Status Move(const std::vector<std::string>& names, const std::string& from, const std::string& to) {
  for (const std::string& name : names) {
    const std::string path = absl::StrCat(from, "/", name);
    if (rename(path.c_str(), absl::StrCat(to, "/", name).c_str()) != 0 && errno != ENOENT)
      return ErrnoStatus(errno, "moving", path);
  }
  MAINSTAY_RETURN_IF_ERROR(SyncDir(to));
  return SyncDir(from);
}

}  // namespace

DataDir::DataDir(const Instance& instance)
    : options_(instance.options),
      guard_(instance.guard),
      board_(instance.board),
      file_([path = DataStatePath(instance.options)](const std::string& text) {
        return AtomicWriteFile(path, text, {.mode = 0600});
      }) {}

absl::Status DataDir::Load() {
  if (loaded_) return absl::OkStatus();
  const std::string path = DataStatePath(options_);
  const auto text = ReadFile(path, 256 * 1024);
  if (text.ok()) {
    absl::StatusOr<DataState> data = DecodeDataState(*text);
    if (!data.ok()) return absl::DataLossError(absl::StrCat(path, ": ", data.status().message()));
    data_ = *std::move(data);
  } else if (!absl::IsNotFound(text.status())) {
    return text.status();
  }
  MAINSTAY_RETURN_IF_ERROR(FindDamaged());
  loaded_ = true;
  return absl::OkStatus();
}

absl::Status DataDir::Save(const DataState& data) {
  if (loaded_ && data == data_) {
    file_.Flush();
    return absl::OkStatus();
  }
  MAINSTAY_RETURN_IF_ERROR(file_.Write(EncodeDataState(data)));
  data_ = data;
  loaded_ = true;
  return absl::OkStatus();
}

// Until it is saved, the file has the older state: after a restart the member claims less than it has. A failed
// write is repeated by the next call.
void DataDir::Keep(const DataState& next) {
  const absl::Status failed = file_.TakeError();
  if (!failed.ok())
    Log(LogLevel::kWarn, "redis", "the data's position could not be saved: check the data volume",
        {{"error", failed}});
  if (failed.ok() && next == data_) return;
  data_ = next;
  file_.Post(EncodeDataState(data_));
}

bool DataDir::IsKnownProcess(const Info& info) const {
  return info.server.has_value() && info.server->run_id == data_.run_id;
}

void DataDir::Identify(election::DbReport* report) const {
  const DataState& data = damaged_.has_value() ? *damaged_ : data_;
  report->empty = data.cluster_id.empty() || data.reinit;
  if (report->empty) return;
  report->unopened = data.unopened;
  report->prior_history = PriorHistory();
  report->data_nonce = data.nonce;
  report->system_id = data.cluster_id;
}

AofFiles DataDir::ReadAof() const { return ReadAofFiles(options_.data_dir, AofName(guard_.Active())); }

// Removes temporary files left by a crash during a save or full resync; a crash loop would fill the disk.
void DataDir::CleanUp() {
  const auto stale = Entries(options_.data_dir, [](absl::string_view name) {
    return (absl::StartsWith(name, "temp-") && absl::EndsWith(name, ".rdb")) ||
           (absl::StartsWith(name, "temp-rewriteaof-") && absl::EndsWith(name, ".aof"));
  });
  for (const std::string& name : stale) RemoveEntry(name);
  const std::string aof = options_.data_dir + "/appendonlydir";
  for (const std::string& name :
       Entries(aof, [](absl::string_view n) { return absl::StartsWith(n, "temp-"); }))
    Remove(absl::StrCat(aof, "/", name));
}

// Only files that Redis creates; the last one is the AOF of Redis 6.
std::vector<std::string> DataDir::DataFiles() const {
  return {"dump.rdb", "appendonlydir", AofName(guard_.Active())};
}

absl::Status DataDir::PutAside(const std::string& folder) {
  const std::string to = absl::StrCat(options_.data_dir, "/", folder);
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(to, 0700));
  return Move(DataFiles(), options_.data_dir, to);
}

absl::Status DataDir::PutBack(const std::string& folder) {
  MAINSTAY_RETURN_IF_ERROR(
      Move(DataFiles(), absl::StrCat(options_.data_dir, "/", folder), options_.data_dir));
  RemoveFolder(folder);
  return absl::OkStatus();
}

void DataDir::RemoveEntry(const std::string& name) { Remove(absl::StrCat(options_.data_dir, "/", name)); }

void DataDir::RemoveFolder(const std::string& folder) {
  const std::string path = absl::StrCat(options_.data_dir, "/", folder);
  if (access(path.c_str(), F_OK) == 0) Remove(path);
}

// Deletes the data files before a full resync.
void DataDir::RemoveData() {
  CleanUp();
  for (const std::string& name : DataFiles()) RemoveEntry(name);
}

absl::Status WriteTransientFile(const std::string& path, const std::string& text) {
  unlink(path.c_str());
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, "creating", path);
  return WriteFd(fd.get(), text, path);
}

}  // namespace mainstay::engine::redis
