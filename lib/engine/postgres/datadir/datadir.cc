#include "lib/engine/postgres/datadir/datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/unknown_data.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/controldata.h"

namespace mainstay::engine::postgres {
namespace {

constexpr char kNonceFile[] = "/mainstay.nonce";
constexpr char kUnopenedFile[] = "/mainstay.unopened";
constexpr char kBootstrapMarkerFile[] = "/mainstay.founding";
constexpr int64_t kFirstOld = 1'700'000'000;  // predates Mainstay; excludes dates like 20261224
constexpr char kRecoverySignal[] = "/recovery.signal";
constexpr char kOurRecovery[] = "Mainstay\n";  // the server reads only whether the file is there

uint64_t Inode(const std::string& dir) {
  struct stat st {};
  return stat(dir.c_str(), &st) == 0 ? st.st_ino : 0;
}

std::string SocketPath(const std::string& dir, int port) { return absl::StrCat(dir, "/.s.PGSQL.", port); }

// 0 if a process listens; otherwise the errno of the attempt.
int Knock(const std::string& socket_path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket_path.size() >= sizeof address.sun_path) return ENAMETOOLONG;
  memcpy(address.sun_path, socket_path.c_str(), socket_path.size());
  const UniqueFd fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.valid() && connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return 0;
  return errno == EAGAIN ? 0 : errno;  // EAGAIN: its queue is full
}

bool RunsIn(int64_t pid, const std::string& dir) {
  char cwd[PATH_MAX] = {};
  const ssize_t n = readlink(absl::StrCat("/proc/", pid, "/cwd").c_str(), cwd, sizeof cwd - 1);
  return n > 0 && Inode(cwd) != 0 && Inode(cwd) == Inode(dir);
}

// What a volume, a file server or Kubernetes puts into a directory does not count, as for initdb.
std::vector<std::string> FilesIn(const std::string& dir) {
  std::vector<std::string> out;
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  if (d == nullptr) return out;
  while (const dirent* entry = readdir(d.get())) {
    const absl::string_view name = entry->d_name;
    if (!absl::StartsWith(name, ".") && name != "lost+found") out.emplace_back(name);
    if (out.size() >= 1000) break;
  }
  return out;
}

bool IsCluster(const std::string& dir) {
  return Exists(dir + "/PG_VERSION") && Exists(dir + "/global/pg_control");
}

bool HoldsCluster(const std::string& dir, const std::vector<std::string>& /*names*/) {
  return IsCluster(dir);
}

// A cluster that another server runs on is not one that this member was meant to take over.
bool HoldsIdleCluster(const std::string& dir, const std::vector<std::string>& /*names*/) {
  return IsCluster(dir) && !absl::IsFailedPrecondition(DataDir(dir, "").CheckUnused());
}

constexpr DataLayout kAnyCluster = {"postgresql.data_dir", HoldsCluster};
constexpr DataLayout kIdleCluster = {"postgresql.data_dir", HoldsIdleCluster};

}  // namespace

bool Exists(const std::string& path) {
  struct stat st {};
  return lstat(path.c_str(), &st) == 0;
}

absl::Status Touch(const std::string& path) { return AtomicWriteFile(path, "", {.mode = 0600}); }

absl::Status Remove(const std::string& path) {
  if (unlink(path.c_str()) != 0) {
    if (errno == ENOENT) return absl::OkStatus();
    return ErrnoStatus(errno, "removing", path);
  }
  return SyncDir(DirName(path));
}

void RemoveDeadSocketLock(const std::string& dir, int port) {
  const std::string path = SocketPath(dir, port), lock = path + ".lock";
  if (!Exists(lock)) return;
  if (const int error = Knock(path); error != ECONNREFUSED && error != ENOENT) return;
  // No reason to fail: the server removes it itself unless the id is in use.
  if (unlink(lock.c_str()) != 0 && errno != ENOENT)
    Log(LogLevel::kWarn, "postgres", "the lock of a dead server's socket stays",
        {{"error", ErrnoStatus(errno, "removing", lock)}});
}

bool WaitsForArchive(const std::string& status, int64_t unix_ms) {
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(status.c_str()), &closedir);
  if (d == nullptr) return false;
  while (const dirent* entry = readdir(d.get())) {
    struct stat st {};
    if (absl::EndsWith(entry->d_name, ".ready") && fstatat(dirfd(d.get()), entry->d_name, &st, 0) == 0 &&
        int64_t{st.st_mtime} * 1000 < unix_ms)
      return true;
  }
  return false;
}

std::string DataDir::In(absl::string_view file) const { return absl::StrCat(path_, "/", file); }
bool DataDir::Bootstrapping() const { return Exists(path_ + kBootstrapMarkerFile); }
bool DataDir::DisabledByUpgrade() const {
  return Exists(In("global/pg_control.old")) && !Complete() && Exists(Upgraded());
}
bool DataDir::Unopened() const { return Exists(path_ + kUnopenedFile) && !Empty(); }
absl::Status DataDir::ForgetUnopened() const { return Remove(path_ + kUnopenedFile); }
absl::Status DataDir::MarkUnopened(const std::string& dir) { return Touch(dir + kUnopenedFile); }
bool DataDir::Complete() const { return IsCluster(path_); }
bool DataDir::HasFiles() const {
  // A dangling symlink counts as files: its volume is not mounted.
  return access(path_.c_str(), R_OK | X_OK) == 0 ? !FilesIn(path_).empty() : Exists(path_);
}
bool DataDir::Empty() const {
  if (Bootstrapping() || Has(Marker::kReinit)) return true;
  if (Complete() || DisabledByUpgrade()) return false;
  if (!Nonce().empty() || Has(Marker::kRewinding)) return true;
  // Twice, because somebody may move the data in during the search.
  return !HasFiles() && CheckNoUnknownData(path_, kIdleCluster).ok() && !HasFiles();
}

absl::Status DataDir::CheckData() const {
  if (Empty()) return absl::OkStatus();
  if (!HasFiles()) return CheckNoUnknownData(path_, kIdleCluster);
  const auto refuse = [this](const auto&... what) {
    return absl::FailedPreconditionError(absl::StrCat("the data directory ", path_, " ", what...));
  };
  struct stat st {};
  if (stat(path_.c_str(), &st) != 0 && errno == ENOENT)
    return refuse("is a link to a folder that is not there: mount its volume");
  for (const char* file : {"", "/PG_VERSION", "/global/pg_control"}) {
    if (access((path_ + file).c_str(), R_OK | W_OK) != 0 && errno == EACCES)
      return refuse("belongs to another user: run `chown -R ", geteuid(), ":", getegid(), " ", path_, "`");
  }
  if (Complete()) {
    const absl::StatusOr<int> major = Major();  // an unreadable one stops the start, but not a running server
    return major.ok() ? CheckKnownMajor(*major, absl::StrCat("the data in ", path_)) : absl::OkStatus();
  }
  if (Exists(path_ + "/global/pg_control.old"))
    return refuse("has no global/pg_control, because `pg_upgrade --link` renamed it to pg_control.old: ",
                  "rename it back, unless the new cluster was ever started");
  // Users often configure a parent folder.
  if (!Exists(path_ + "/global")) MAINSTAY_RETURN_IF_ERROR(CheckNoDataBelow(path_, kAnyCluster));
  return refuse("has files, but no complete data (no ",
                Exists(path_ + "/PG_VERSION") ? "global/pg_control" : "PG_VERSION",
                "): bring back what is missing. If nobody needs them, move them away, or have this member ",
                "cloned: `mainstay reinit ", member_, "`");
}

absl::Status DataDir::CheckRecovered() const {
  if (Empty() || !Exists(path_ + kRecoverySignal) || HasStandbySignal() ||
      ReadFile(path_ + kRecoverySignal, 64).value_or("") == kOurRecovery)
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the data in ", path_,
      " were restored, but not recovered yet (there is a recovery.signal): start PostgreSQL with "
      "them once by hand, and stop it when it accepts writes. Leave this agent running meanwhile, "
      "or stop the others, too: without it they bootstrap a separate cluster"));
}

absl::StatusOr<int> DataDir::Major() const {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadFile(path_ + "/PG_VERSION", 64));
  int major = 0;
  if (!absl::SimpleAtoi(text.substr(0, text.find('.')), &major) || major < 1) {  // "9.6", "15"
    return absl::DataLossError(
        absl::StrCat(path_, "/PG_VERSION does not hold a version: the data directory is damaged"));
  }
  return major;
}

absl::StatusOr<std::string> DataDir::SystemId() const {
  const std::string path = path_ + "/global/pg_control";
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  char bytes[8] = {};
  const ssize_t n = read(fd.get(), bytes, sizeof bytes);
  if (n < 0) return ErrnoStatus(errno, "reading", path);
  return SystemIdOfPgControl(absl::string_view(bytes, static_cast<size_t>(n)));
}

std::string DataDir::Nonce() const {
  const auto text = ReadFile(path_ + kNonceFile, 256);
  if (!text.ok()) return "";
  const std::vector<std::string> words = absl::StrSplit(absl::StripAsciiWhitespace(*text), ' ');
  uint64_t inode = 0;
  if (words.size() != 3 || words[1] != member_ || !absl::SimpleAtoi(words[2], &inode) ||
      inode != Inode(path_))
    return "";
  return words[0];
}

absl::StatusOr<std::string> DataDir::GenerateNonce(const std::string& dir) const {
  std::string nonce;
  do nonce = RandomHex(4);
  while (nonce == "00000000");  // reserved in synchronous_standby_names for an unknown nonce
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(
      dir + kNonceFile, absl::StrCat(nonce, " ", member_, " ", Inode(dir), "\n"), {.mode = 0600}));
  return nonce;
}

std::string DataDir::MarkerPath(Marker marker) const {
  switch (marker) {
    case Marker::kRewinding:
      return path_ + ".mainstay.rewinding";
    case Marker::kReinit:
      return path_ + ".mainstay.reinit";
    case Marker::kAbandoned:
      return path_ + ".mainstay.abandoned";
  }
  return "";
}
bool DataDir::Has(Marker marker) const { return Exists(MarkerPath(marker)); }
absl::Status DataDir::Set(Marker marker, bool on) const {
  return on ? Touch(MarkerPath(marker)) : Remove(MarkerPath(marker));
}

bool DataDir::HasStandbySignal() const { return Exists(path_ + "/standby.signal"); }
absl::Status DataDir::WriteStandbySignal(const std::string& dir) {
  if (Exists(dir + "/standby.signal")) return absl::OkStatus();
  return Touch(dir + "/standby.signal");
}
absl::Status DataDir::SetStandbySignal(bool on) const {
  return on ? WriteStandbySignal(path_) : Remove(path_ + "/standby.signal");
}

absl::Status DataDir::SetRecoverySignal(bool on) const {
  return on ? AtomicWriteFile(path_ + kRecoverySignal, kOurRecovery, {.mode = 0600})
            : Remove(path_ + kRecoverySignal);
}

absl::StatusOr<PidFile> ParsePidFile(absl::string_view text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  PidFile out;
  if (lines.empty() || !absl::SimpleAtoi(absl::StripAsciiWhitespace(lines[0]), &out.pid) || out.pid == 0) {
    return absl::InvalidArgumentError("postmaster.pid does not begin with a process id");
  }
  if (out.pid < -INT32_MAX || out.pid > INT32_MAX)
    return absl::InvalidArgumentError("postmaster.pid begins with a number that is not a process id");
  out.pid = std::max(out.pid, -out.pid);  // negative: a single-user backend
  if (lines.size() > 1) out.data_dir = std::string(absl::StripAsciiWhitespace(lines[1]));
  if (lines.size() > 3 && !absl::SimpleAtoi(absl::StripAsciiWhitespace(lines[3]), &out.port)) out.port = 0;
  if (lines.size() > 4) out.socket_dir = std::string(absl::StripAsciiWhitespace(lines[4]));
  if (lines.size() > 7) out.status = std::string(absl::StripAsciiWhitespace(lines[7]));
  return out;
}

std::string DataDir::PostmasterStatus() const {
  const auto text = ReadFile(path_ + "/postmaster.pid", 4096);
  if (!text.ok()) return "";
  const auto file = ParsePidFile(*text);
  return file.ok() ? file->status : "";
}

absl::Status DataDir::CheckUnused() const {
  const auto text = ReadFile(path_ + "/postmaster.pid", 4096);
  if (absl::IsNotFound(text.status())) return absl::OkStatus();
  if (!text.ok()) return text.status();
  const auto file = ParsePidFile(*text);
  if (!file.ok())
    return absl::OkStatus();  // left by a crash in the middle of writing: PostgreSQL says what to do
  const bool answers =
      !file->socket_dir.empty() && file->port > 0 && Knock(SocketPath(file->socket_dir, file->port)) == 0;
  if (!answers && !RunsIn(file->pid, path_)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the data directory ", path_, " is in use by another PostgreSQL (process ", file->pid,
                   " of postmaster.pid): stop that one; Mainstay starts the database itself"));
}

std::vector<std::string> DataDir::OldDirectories() const {
  std::vector<std::string> out;
  const std::string dir = DirName(path_);
  const std::string prefix = absl::StrCat(path_.substr(path_.rfind('/') + 1), ".old-");
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  if (d == nullptr) return out;
  while (const dirent* entry = readdir(d.get())) {
    const absl::string_view name = entry->d_name;
    int64_t seconds = 0;
    if (!absl::StartsWith(name, prefix) || !absl::SimpleAtoi(name.substr(prefix.size()), &seconds) ||
        seconds < kFirstOld || seconds > UnixMillis() / 1000 + 100)
      continue;
    const std::string old = absl::StrCat(dir, "/", name);
    if (Exists(old + kNonceFile) || Exists(old + "/mainstay.conf")) out.push_back(old);
  }
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace mainstay::engine::postgres
