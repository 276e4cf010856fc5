#include "lib/engine/redis/engine.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/problem/redis.h"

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
  engine->tls_.Prepare();
  engine->links_.Load();
  engine->ports_.Load();
  return engine;
}

RedisEngine::RedisEngine(Options options)
    : options_(std::move(options)),
      shim_(options_.shim_socket),
      guard_(SettingsPath(options_), options_.settings) {}

RedisEngine::~RedisEngine() {
  position_.NoteClosed();
  BeginOperation();
  // A successor that needs this member for min_replicas refuses all writes until the next agent attaches it.
  const int other_replicas = std::max(static_cast<int>(board_.Members().size()) - 2, 0);
  if (other_replicas >= guard_.Active().min_replicas) ports_.AwaitHold(MonoTime::Never());
  // The server may outlive this agent, and the next may be of a version that opens no ports.
  const absl::Status opened = ports_.Open(BootClock().Now() + std::chrono::seconds(1));
  if (!opened.ok() && !absl::IsUnavailable(opened))
    Log(LogLevel::kWarn, "redis", "the server's ports stay closed: restart it before a rollback",
        {{"error", opened}});
  const absl::Status left = link_.Leave(BootClock().Now() + std::chrono::seconds(1));
  if (!left.ok() && !absl::IsUnavailable(left))
    Log(LogLevel::kWarn, "redis", "tls-replication stays on: restart the server before a rollback",
        {{"error", left}});
}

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

election::DbReport RedisEngine::Probe(MonoTime deadline) {
  BeginOperation();
  election::DbReport report;
  report.at = BootClock().Now();
  report.tls_port = tls_.port();
  if (const absl::Status held = LoadData(deadline); !held.ok()) {
    Log(LogLevel::kError, "redis", "cannot determine which data this member has", {{"error", held}});
    return report;
  }
  position_.NoteClosed();
  tls_.SetReliedOn(links_.ReliesOnTls());
  const auto state = shim_status_.Ask(&shim_, deadline);
  if (!state.ok()) return report;
  fence_guard_.Notice(*state);
  // First, so that files that somebody is moving in are seen in one of the two places.
  const absl::Status nearby = dir_.CheckNoDataNearby();
  dir_.SeePriorData(state->running());
  dir_.SeeOldFolders();
  dir_.Identify(&report);
  if (!state->running()) {
    prober_.ProbeStopped(*state, &report);
  } else {
    prober_.ProbeRunning(*state, deadline, &report);
  }
  board_.Set(problem::kRedisUnknownData, std::string(nearby.message()));
  if (!nearby.ok()) report.empty = false;  // so that nobody bootstraps
  source_.Report(&report);
  report.tls_port = tls_.port();
  return report;
}

absl::StatusOr<election::PersistentState> RedisEngine::LoadPersistentState() {
  MAINSTAY_RETURN_IF_ERROR(dir_.Load());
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
