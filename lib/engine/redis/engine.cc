#include "lib/engine/redis/engine.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/host_port.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxSocket = 107;

absl::Status CheckOptions(const Options& o) {
  for (const auto& [name, path] : {std::pair("redis.data_dir", &o.data_dir),
                                   {"redis.socket", &o.socket},
                                   {"redis.replication_password_file", &o.replication_password_file},
                                   {"shim.socket", &o.shim_socket}}) {
    if (path->empty() || path->front() != '/')
      return absl::InvalidArgumentError(absl::StrCat(name, " = '", *path, "': expected an absolute path"));
  }
  if (o.socket.size() > kMaxSocket)
    return absl::InvalidArgumentError("redis.socket: longer than a unix socket's name can be (107 bytes)");
  if (o.port == 0) return absl::InvalidArgumentError("redis.port: expected 1 to 65535");
  return BuildConf({&o, &o.settings}).status();
}

}  // namespace

absl::StatusOr<std::unique_ptr<RedisEngine>> RedisEngine::Create(Options options) {
  MAINSTAY_RETURN_IF_ERROR(CheckOptions(options));
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(options.data_dir, 0700));
  std::unique_ptr<RedisEngine> engine(new RedisEngine(std::move(options)));
  // An agent that was just killed may take a moment to go.
  const std::string path = LockPath(engine->options_);
  auto lock = FileLock::Acquire(path, BootClock().Now() + std::chrono::seconds(1));
  if (absl::IsDeadlineExceeded(lock.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("another agent works on ", engine->options_.data_dir, " (it holds ", path,
                     "): stop it, or give this member a data directory of its own"));
  }
  if (!lock.ok()) return lock.status();
  engine->lock_ = *std::move(lock);
  return engine;
}

RedisEngine::RedisEngine(Options options)
    : options_(std::move(options)),
      shim_(options_.shim_socket),
      control_(&canceller_),
      probe_(&canceller_),
      guard_(SettingsPath(options_), options_.settings),
      config_drift_(RunningPath(options_)) {}

RedisEngine::~RedisEngine() { NoteClosed(); }

void RedisEngine::Cancel() {
  canceller_.Cancel();
  shim_.Cancel();
}

void RedisEngine::BeginOperation() {
  canceller_.Clear();
  shim_.ClearCancel();
}

absl::Status RedisEngine::Configure(Settings settings) {
  MAINSTAY_RETURN_IF_ERROR(BuildConf({&options_, &settings}).status());
  guard_.Configure(std::move(settings));
  return absl::OkStatus();
}

Settings RedisEngine::ActiveSettings() { return guard_.Active(); }

void RedisEngine::Members(const std::vector<election::Member>& members) {
  const std::lock_guard<std::mutex> guard(mutex_);
  peers_ = members;
}

std::vector<election::Member> RedisEngine::Peers() {
  const std::lock_guard<std::mutex> guard(mutex_);
  return peers_;
}

bool RedisEngine::IsKnownProcess(const Info& info) const {
  return info.server.has_value() && info.server->run_id == data_.run_id;
}

bool RedisEngine::Alone() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return std::all_of(peers_.begin(), peers_.end(),
                     [this](const election::Member& m) { return m.name == options_.member; });
}

// Redis reports its replicas by address only.
election::Name RedisEngine::NameOf(const std::string& host, int64_t port) {
  const std::lock_guard<std::mutex> guard(mutex_);
  for (const election::Member& m : peers_) {
    const std::optional<HostPort> at = ParseHostPort(m.db_address);
    if (at.has_value() && at->host == host && at->port == port) return m.name;
  }
  return "";
}

void RedisEngine::SetActivity(std::string activity) {
  const std::lock_guard<std::mutex> guard(mutex_);
  activity_ = std::move(activity);
}

Details RedisEngine::LastDetails() {
  std::vector<std::string> problems = Problems();
  const std::lock_guard<std::mutex> guard(mutex_);
  Details out = details_;
  out.problems.insert(out.problems.begin(), problems.begin(), problems.end());
  if (!prior_data_.empty()) out.problems.push_back(prior_data_);
  out.problems.insert(out.problems.end(), old_folders_.begin(), old_folders_.end());
  losses_.Fill(&out);
  out.activity = activity_;
  out.pending_restart = pending_restart_;
  return out;
}

// ---- the election's persistent state ----

absl::StatusOr<election::PersistentState> RedisEngine::LoadPersistentState() {
  MAINSTAY_RETURN_IF_ERROR(LoadDataState());
  const std::string path = MemoryPath(options_);
  const auto text = ReadFile(path, 256 * 1024);
  if (absl::IsNotFound(text.status())) return election::PersistentState{};
  if (!text.ok()) return text.status();
  std::string problem;
  std::optional<election::PersistentState> memory = election::DecodePersistentState(*text, &problem);
  if (!memory.has_value()) {
    return absl::DataLossError(absl::StrCat(
        "the election's state file ", path, " is damaged (", problem,
        "): without its promises this member could undo a failover. Move it, ", DataStatePath(options_),
        " and ", options_.data_dir, " away: the member is then copied again"));
  }
  return *std::move(memory);
}

absl::Status RedisEngine::SavePersistentState(const election::PersistentState& memory) {
  return AtomicWriteFile(MemoryPath(options_), election::EncodePersistentState(memory), {.mode = 0600});
}

}  // namespace mainstay::engine::redis
