#include "agent/backup/verbs/redis_trial.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/backup/redis/loading.h"
#include "lib/backup/redis/restore.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/info/memory_budget.h"

namespace mainstay::ctl {
namespace {

constexpr Duration kTrialTimeout = std::chrono::hours(6);
constexpr Duration kTrialPoll = std::chrono::milliseconds(10);
constexpr Duration kTrialAnswer = std::chrono::milliseconds(200);
constexpr Duration kOtherTool = std::chrono::seconds(10);  // such as the server of a restore that was killed

// In place of the member's, as far as the server knows them.
constexpr std::pair<const char*, const char*> kTrialSettings[] = {
    {"tls-port", "0"},
    {"rdma-port", "0"},
    {"aclfile", ""},
    {"save", ""},
    {"appendfilename", engine::redis::kSingleAof},
    {"auto-aof-rewrite-percentage", "0"},
    {"aof-load-truncated", "no"},
    {"maxmemory", "0"},
    {"loglevel", "warning"},
    {"log-format", "legacy"},
    {"syslog-enabled", "no"},
    {"crash-memcheck-enabled", "no"},
    {"oom-score-adj", "absolute"},  // if the kernel must kill one of the two servers, then this one
    {"oom-score-adj-values", "1000 1000 1000"}};

int64_t OccupiedMemory(const engine::redis::Info& info) {
  return info.memory ? std::max(info.memory->used, info.memory->used_rss) : 0;
}

absl::StatusOr<int64_t> AvailableMemory() {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadFile("/proc/meminfo", 1 << 16));
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (int64_t kb = 0; absl::ConsumePrefix(&line, "MemAvailable:") && absl::ConsumeSuffix(&line, "kB") &&
                        absl::SimpleAtoi(line, &kb))
      return kb << 10;
  }
  return absl::NotFoundError("/proc/meminfo has no MemAvailable");
}

}  // namespace

std::string ConfLines(const backup::redis::Settings& settings) {
  std::string out;
  for (const auto& [name, value] : settings) out += engine::redis::ConfLine(name, value);
  return out;
}

// The last line of a parameter counts.
absl::StatusOr<std::string> RedisTrial::Conf(const backup::redis::Settings& settings, bool with_data) const {
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string members,
      ReadFile(engine::redis::ConfPath({.data_dir = member_.data_dir}), backup::kMaxInfo));
  backup::redis::Settings trial = {{"unixsocket", socket()}, {"appendonly", with_data ? "yes" : "no"}};
  for (const auto& [name, value] : kTrialSettings)
    if (own_.settings.contains(name)) trial.emplace(name, value);
  return absl::StrCat(members, ConfLines(settings), ConfLines(trial));
}

// At the container's limit the kernel may kill all its processes, so an eighth stays free.
absl::Status RedisTrial::CheckMemory(int64_t bytes) {
  int64_t free = machine_free_ / 8 * 7;
  if (member_.memory_limit != 0) {
    if (BootClock().Now() >= own_memory_at_ + kTrialAnswer) {
      // A server that does not answer, as during a script, counts with its last figure.
      if (const auto own = FetchServerState(member_, kTrialAnswer); own.ok())
        own_memory_ = OccupiedMemory(own->info);
      own_memory_at_ = BootClock().Now();
    }
    free = std::min(free, member_.memory_limit / 8 * 7 - own_memory_);
  }
  if (bytes <= free) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "they may take ", engine::redis::Megabytes(bytes), " of memory, and ",
      engine::redis::Megabytes(std::max<int64_t>(free, 0)), " are free beside the present data"));
}

absl::Status RedisTrial::WhyEnded() {
  const absl::StatusOr<shim::ToolResult> ended = tool_.get();
  if (shim::RefusalCode(ended.status()) == shim::wire::Code::kNotAllowed)
    return absl::UnimplementedError("this member's mainstay-shim is of an earlier release");
  MAINSTAY_RETURN_IF_ERROR(ended.status());
  if (ended->end != shim::ToolEnd::kExited)
    return absl::AbortedError(absl::StrCat("the server that loaded the restored data was ", ended->Describe(),
                                           "; nothing was changed, try again"));
  if (WIFSIGNALED(ended->wait_status) && WTERMSIG(ended->wait_status) == SIGKILL)
    return absl::ResourceExhaustedError("a second server was killed, probably for lack of memory");
  return absl::DataLossError(
      absl::StrCat(backup::redis::ExitReason(ended->out + ended->err), " (", ended->Describe(), ")"));
}

// The server may not answer for a while. It is then not asked again, because it would buffer each answer.
absl::StatusOr<engine::redis::Info> RedisTrial::PollInfo() {
  const MonoTime deadline = BootClock().Now() + kTrialAnswer;
  if (!server_.open()) MAINSTAY_RETURN_IF_ERROR(server_.Connect({.path = socket()}, deadline));
  if (server_.owed() == 0) MAINSTAY_RETURN_IF_ERROR(server_.Send({{"INFO"}}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<engine::redis::Reply> replies, server_.Receive(deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(replies.front()));
  return engine::redis::ParseInfo(replies.front().text);
}

absl::StatusOr<engine::redis::Info> RedisTrial::Run(const backup::redis::Settings& settings, bool with_data) {
  Stop();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, Conf(settings, with_data));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(conf_path(), conf, {.mode = 0600}));
  tool_ = std::async(std::launch::async, [this] {
    for (const MonoTime until = BootClock().Now() + kOtherTool;; std::this_thread::sleep_for(kTrialAnswer)) {
      absl::StatusOr<shim::ToolResult> ended =
          shim_.RunTool({shim::Tool::kRedisCheck, {conf_path(), "--mainstay-load"}}, nullptr,
                        BootClock().Now() + kTrialTimeout);
      if (shim::RefusalCode(ended.status()) != shim::wire::Code::kBusy || BootClock().Now() >= until)
        return ended;
    }
  });
  while (tool_.wait_for(kTrialPoll) != std::future_status::ready) {
    if (interrupted_()) return absl::CancelledError("interrupted");
    absl::StatusOr<engine::redis::Info> info = PollInfo();
    if (!info.ok()) continue;  // it does not listen yet, or a script runs
    if (info->persistence && !info->persistence->loading) return info;
    MAINSTAY_RETURN_IF_ERROR(CheckMemory(OccupiedMemory(*info)));
  }
  return WhyEnded();
}

absl::StatusOr<engine::redis::Info> RedisTrial::Load(const backup::redis::Settings& settings,
                                                     int64_t memory) {
  own_memory_ = OccupiedMemory(own_.info);
  MAINSTAY_ASSIGN_OR_RETURN(machine_free_, AvailableMemory());
  MAINSTAY_RETURN_IF_ERROR(CheckMemory(memory));
  absl::StatusOr<engine::redis::Info> loaded = Run(settings, true);
  if (!absl::IsDataLoss(loaded.status())) return loaded;
  // The data are to blame only if the server starts without them. A module may allow no second instance.
  const absl::Status empty = Run(settings, false).status();
  if (absl::IsDataLoss(empty))
    return absl::UnimplementedError(absl::StrCat("a second server does not start here: ", empty.message()));
  MAINSTAY_RETURN_IF_ERROR(empty);
  return absl::DataLossError(absl::StrCat(
      "the server cannot load the restored data, so nothing was changed: ", loaded.status().message(),
      ". Choose another time or base backup"));
}

// SAVE needs no fork, and so no more memory.
absl::Status RedisTrial::SaveAndStop() {
  const MonoTime deadline = BootClock().Now() + kTrialTimeout;
  const std::string dir = absl::StrCat(member_.data_dir, "/", engine::redis::kRestoredFolder);
  MAINSTAY_RETURN_IF_ERROR(
      server_.Send({{"CONFIG", "SET", "replica-serve-stale-data", "yes"}, {"SAVE"}}, deadline));
  absl::StatusOr<std::vector<engine::redis::Reply>> replies;
  do {
    if (interrupted_()) return absl::CancelledError("interrupted");
    replies = server_.Receive(BootClock().Now() + kTrialAnswer);
  } while (absl::IsDeadlineExceeded(replies.status()) && BootClock().Now() < deadline);
  if (const absl::Status saved = replies.ok() ? ToStatus(replies->back()) : replies.status(); !saved.ok())
    return absl::FailedPreconditionError(absl::StrCat("the restored data could not be saved in ", dir, " (",
                                                      saved.message(), "): check the volume's free space"));
  Stop();
  return backup::redis::InstallAsAof(dir + "/dump.rdb", dir, KindOf(own_.info));
}

void RedisTrial::Stop() {
  server_.Close();
  if (tool_.valid()) {
    shim_.Cancel();
    tool_.get().IgnoreError();  // it says that the tool was cancelled
    shim_.ClearCancel();
  }
  unlink(conf_path().c_str());
  unlink(socket().c_str());
}

}  // namespace mainstay::ctl
