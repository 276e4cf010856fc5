// The engine's files: loads and saves the data state, writes redis.conf and the ACL file before a start,
// detects files of a newer version (downgrade), and cleans up the data directory.
#include <dirent.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/passwords.h"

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

}  // namespace

absl::Status RedisEngine::LoadDataState() {
  if (data_known_) return absl::OkStatus();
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
  data_known_ = true;
  return absl::OkStatus();
}

absl::Status RedisEngine::SaveDataState(const DataState& data) {
  if (data_known_ && data == data_) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(DataStatePath(options_), EncodeDataState(data), {.mode = 0600}));
  data_ = data;
  data_known_ = true;
  return absl::OkStatus();
}

// Chooses the file with the newest data. Redis loads only the AOF if appendonly is on and only dump.rdb if it
// is off, so right after that setting changed it would start with old data or none.
RedisEngine::DiskContent RedisEngine::InspectFiles() {
  const Settings settings = ActiveSettings();
  const std::string& dir = options_.data_dir;
  DiskContent out;
  out.aof = ReadAofFiles(dir, AofName(settings));
  const RdbFile rdb = ReadRdbFile(dir);
  if (mark_looked_for_ != out.aof.changed_ns) {  // cached: each probe of a stopped server gets here
    mark_ = FindMark(out.aof.appended);
    mark_looked_for_ = out.aof.changed_ns;
  }
  DataPosition aof = ReachOfAof(data_, mark_, GrownSince(data_.aof, dir), GrownSince(data_.copy, dir));
  if (HasAllOf(out.aof, rdb)) aof = std::max(aof, ReachOfRdb(data_, rdb));
  out.choice = ChooseFile(data_, out.aof, aof, rdb, WantsAof(settings));
  out.reach = out.choice.file == SavedFile::kRdb ? ReachOfRdb(data_, rdb) : aof;
  return out;
}

// After a failed start: fails if the file was saved by a version that this server cannot read.
absl::Status RedisEngine::CheckWriter() {
  const DiskContent saved = InspectFiles();
  const SavedBy by =
      ReadSavedBy(saved.choice.file == SavedFile::kRdb ? options_.data_dir + "/dump.rdb" : saved.aof.base);
  if (CanRead(server_version_, by)) return absl::OkStatus();
  const std::string writer = by.writer.ToString();
  return absl::FailedPreconditionError(
      absl::StrCat("the data in ", options_.data_dir, " were saved by ", writer, ", and ",
                   server_version_.ToString(), " cannot read them: start ", writer,
                   " again. Or, while the primary is of this version, have the data "
                   "copied from it: mainstay reinit ",
                   options_.member));
}

// Records which file is loaded and its position, because a server that loaded an AOF reports no usable
// offset.
absl::Status RedisEngine::PrepareFiles(const DiskContent& saved, bool with_users) {
  const SavedFile file = saved.choice.file;
  if (!saved.choice.problem.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(saved.choice.problem, " (in ", options_.data_dir, "), and ", options_.program,
                     " would not start with it. Put it back from a backup; or, when another member has the "
                     "data, have this one copied again: mainstay reinit ",
                     options_.member));
  }
  // An unreadable AOF manifest makes the server exit even if it is to load dump.rdb.
  if (file == SavedFile::kRdb && saved.aof.state == FileState::kDamaged)
    Remove(options_.data_dir + "/appendonlydir");
  // An AOF that is not loaded keeps its mtime, which a later start may need to choose between the files.
  if (file != SavedFile::kRdb) MAINSTAY_RETURN_IF_ERROR(CutZeros(saved.aof));
  CleanUp();
  aof_seen_.reset();
  before_save_.reset();
  DataState next = data_;
  next.loaded = file;
  if (file == SavedFile::kAof) {
    next.aof_reach = saved.reach;
    next.aof = MarkAof(options_.data_dir);
    next.copy_reach = {};
    next.copy = {};
    // The server truncates the file after the last complete command, and the position excludes that tail.
    if (mark_.has_value()) next.aof.size = std::min(next.aof.size, mark_->end);
  }
  MAINSTAY_RETURN_IF_ERROR(SaveDataState(next));
  const Settings settings = ActiveSettings();
  const bool aof = file == SavedFile::kAof || (file == SavedFile::kNone && WantsAof(settings));
  const std::string aof_name = saved.aof.state == FileState::kMissing ? "" : saved.aof.name;
  const std::set<std::string> unknown = guard_.Unknown();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf,
                            BuildConf({&options_, &settings, aof ? "yes" : "no", aof_name, &unknown}));
  users_ = with_users ? ProvenUsers() : AclUsers{{"default", {"off"}}};
  if (aof) users_ = WhileLoading(*std::move(users_));
  MAINSTAY_RETURN_IF_ERROR(WriteUsers(*users_));
  return AtomicWriteFile(ConfPath(options_), conf, {.mode = 0600});
}

absl::Status RedisEngine::WriteUsers(AclUsers users) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string agent, EnsurePassword(AgentPasswordPath(options_)));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string replication, LoadPassword(options_.replication_password_file));
  users.emplace_back(kAgentUser, AgentRules(agent));
  users.emplace_back(kSpareUser, SpareRules(agent));
  users.emplace_back(kPeerUser, PeerRules(replication));
  return AtomicWriteFile(AclPath(options_), FormatAcl(users), {.mode = 0600});
}

// Removes temporary files left by a crash during a save or full resync; a crash loop would fill the disk.
void RedisEngine::CleanUp() {
  const auto stale = Entries(options_.data_dir, [](absl::string_view name) {
    return (absl::StartsWith(name, "temp-") && absl::EndsWith(name, ".rdb")) ||
           (absl::StartsWith(name, "temp-rewriteaof-") && absl::EndsWith(name, ".aof"));
  });
  for (const std::string& name : stale) Remove(absl::StrCat(options_.data_dir, "/", name));
  const std::string aof = options_.data_dir + "/appendonlydir";
  for (const std::string& name :
       Entries(aof, [](absl::string_view n) { return absl::StartsWith(n, "temp-"); }))
    Remove(absl::StrCat(aof, "/", name));
}

// Only files that Redis creates; the last one is the AOF of Redis 6.
std::vector<std::string> RedisEngine::DataFiles() {
  return {"dump.rdb", "appendonlydir", AofName(ActiveSettings())};
}

namespace {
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

absl::Status RedisEngine::PutAside(const std::string& folder) {
  const std::string to = absl::StrCat(options_.data_dir, "/", folder);
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(to, 0700));
  return Move(DataFiles(), options_.data_dir, to);
}

absl::Status RedisEngine::PutBack(const std::string& folder) {
  MAINSTAY_RETURN_IF_ERROR(
      Move(DataFiles(), absl::StrCat(options_.data_dir, "/", folder), options_.data_dir));
  RemoveFolder(folder);
  return absl::OkStatus();
}

void RedisEngine::RemoveFolder(const std::string& folder) {
  const std::string path = absl::StrCat(options_.data_dir, "/", folder);
  if (access(path.c_str(), F_OK) == 0) Remove(path);
}

// Deletes the data files before a full resync.
void RedisEngine::RemoveData() {
  CleanUp();
  for (const std::string& name : DataFiles()) Remove(absl::StrCat(options_.data_dir, "/", name));
}

}  // namespace mainstay::engine::redis
