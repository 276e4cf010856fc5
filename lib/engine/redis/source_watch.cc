#include "lib/engine/redis/source_watch.h"

#include <condition_variable>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"

namespace mainstay::engine::redis {
namespace {

constexpr Duration kAskInterval = std::chrono::seconds(1);
constexpr Duration kRefusedInterval = std::chrono::seconds(5);  // each refusal is in the source's ACL LOG
constexpr Duration kRoundTimeout = std::chrono::seconds(25);
constexpr Duration kAnswerOutdated = std::chrono::seconds(30);

void SendHome(SourceSession& session, const SourceAnswer& source, const HostPort& to) {
  const ReplicationFacts& r = source.replication();
  if (r.role != Role::kReplica || to == HostPort{r.primary_host, static_cast<uint16_t>(r.primary_port)})
    return;
  const MonoTime deadline = BootClock().Now() + std::chrono::seconds(3);
  absl::Status sent = session.Call({"REPLICAOF", to.host, absl::StrCat(to.port)}, deadline).status();
  if (sent.ok() && !source.info.server->config_file.empty())
    sent = session.Call({"CONFIG", "REWRITE"}, deadline).status();
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; sent.ok()) {
    Log(LogLevel::kInfo, "redis", "told the source to follow this primary", {{"source", source.address}});
  } else if (limiter.Allow(BootClock().Now(), &held)) {
    Log(LogLevel::kWarn, "redis", "the source could not be told for good to follow this primary",
        {{"error", sent}});
  }
}

}  // namespace

struct SourceWatch::Shared {
  Options options;

  std::mutex mutex;  // guards what follows
  std::condition_variable wake;
  bool due = false, stop = false;
  std::string cluster_id, replid;
  std::optional<HostPort> return_to;
  SourceAnswer last;
};

SourceWatch::SourceWatch(const Options& options) : shared_(std::make_shared<Shared>()) {
  if (!options.source.configured()) return;
  shared_->options = {.replication_password_file = options.replication_password_file,
                      .source = options.source};
  thread_ = BoundedThread("source", [shared = shared_] { Run(shared.get()); });
}

SourceWatch::~SourceWatch() {
  {
    const std::lock_guard<std::mutex> guard(shared_->mutex);
    shared_->stop = true;
  }
  Soon();
  thread_.Join(std::chrono::seconds(1));
}

void SourceWatch::Run(Shared* shared) {
  SourceSurvey survey(shared->options);
  std::unique_lock<std::mutex> lock(shared->mutex);
  shared->wake.wait(lock, [shared] { return shared->due; });  // for the identifiers of the local data
  while (!shared->stop) {
    shared->due = false;
    const std::string cluster_id = shared->cluster_id, replid = shared->replid;
    const std::optional<HostPort> return_to = std::exchange(shared->return_to, std::nullopt);
    lock.unlock();
    SourceAnswer answer = survey.Ask(cluster_id, replid, BootClock().Now() + kRoundTimeout);
    if (return_to.has_value() && answer.returns) SendHome(survey.session(answer.address), answer, *return_to);
    const bool refused = answer.report.state == election::SourceState::kRefusing;
    lock.lock();
    shared->last = std::move(answer);
    shared->wake.wait_for(lock, refused ? kRefusedInterval : kAskInterval, [shared] { return shared->due; });
  }
}

void SourceWatch::Set(const std::string& cluster_id, const std::string& replid) {
  const std::lock_guard<std::mutex> guard(shared_->mutex);
  if (replid != shared_->replid || shared_->last.at.is_past()) {
    shared_->due = true;
    shared_->wake.notify_one();
  }
  shared_->cluster_id = cluster_id;
  shared_->replid = replid;
}

void SourceWatch::ReturnTo(std::optional<HostPort> address) {
  const std::lock_guard<std::mutex> guard(shared_->mutex);
  shared_->return_to = std::move(address);
}

void SourceWatch::Soon() {
  const std::lock_guard<std::mutex> guard(shared_->mutex);
  shared_->due = true;
  shared_->wake.notify_one();
}

SourceAnswer SourceWatch::Last() const {
  const std::lock_guard<std::mutex> guard(shared_->mutex);
  const MonoTime at = shared_->last.at;
  if (!at.is_past() && BootClock().Now() < at + kAnswerOutdated) return shared_->last;
  return {.report = {.problem = "no answer yet"}};
}

absl::StatusOr<SourceAnswer> SourceWatch::Fresh(const Canceller& canceller, MonoTime deadline) {
  if (!thread_.joinable()) return SourceAnswer{.report = {.problem = "source.address is not set"}};
  const MonoTime now = BootClock().Now();
  Soon();
  for (;;) {
    const absl::Status slept = canceller.Sleep(std::chrono::milliseconds(2), deadline);
    if (absl::IsDeadlineExceeded(slept)) return SourceAnswer{.report = {.problem = "no answer in time"}};
    MAINSTAY_RETURN_IF_ERROR(slept);
    const std::lock_guard<std::mutex> guard(shared_->mutex);
    if (shared_->last.at >= now) return shared_->last;
  }
}

}  // namespace mainstay::engine::redis
