#include "agent/backup/verbs/redis_trial.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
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

// With the pages that its fork, if there is one, no longer shares.
absl::StatusOr<int64_t> FetchOwnMemory(const RedisMember& member) {
  const MonoTime deadline = BootClock().Now() + kTrialAnswer;
  engine::redis::Connection server(nullptr);
  MAINSTAY_RETURN_IF_ERROR(LogInAsAgent(member, deadline, &server));
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Reply reply, server.Call({"INFO"}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Info info, engine::redis::ParseInfo(reply.text));
  int64_t copied = 0;
  MAINSTAY_RETURN_IF_ERROR(
      engine::redis::ForEachInfoLine(reply.text, [&](const engine::redis::InfoLine& line) {
        if (int64_t bytes = 0; line.key == "current_cow_size" && absl::SimpleAtoi(line.value, &bytes))
          copied = bytes;
      }));
  return OccupiedMemory(info) + copied;
}

// Files on tmpfs are memory of the container that wrote them, which the kernel cannot take back.
absl::StatusOr<int64_t> FilesInMemory(const std::string& dir) {
  struct statfs volume {};
  if (statfs(dir.c_str(), &volume) != 0) return ErrnoStatus(errno, "examining", dir);
  if (volume.f_type != TMPFS_MAGIC) return 0;
  int64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    std::error_code no_file;  // a folder, or deleted meanwhile
    if (const auto size = it->file_size(no_file); !no_file) bytes += static_cast<int64_t>(size);
  }
  if (!error) return bytes;
  return static_cast<int64_t>(volume.f_blocks - volume.f_bfree) * volume.f_bsize;  // at most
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
absl::StatusOr<int64_t> RedisTrial::FreeMemory() {
  if (BootClock().Now() >= own_memory_at_ + kTrialAnswer) {
    // A server that does not answer, as during a script, counts with its last figure.
    own_memory_ = FetchOwnMemory(member_).value_or(own_memory_);
    own_memory_at_ = BootClock().Now();
  }
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t files, FilesInMemory(member_.data_dir));
  const int64_t taken = own_memory_ + files;
  int64_t free = machine_free_ / 8 * 7 - (taken - taken_at_first_);
  if (member_.memory_limit != 0) free = std::min(free, member_.memory_limit / 8 * 7 - taken);
  return std::max<int64_t>(free, 0);
}

absl::Status RedisTrial::CheckMemory(int64_t bytes) {
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t free, FreeMemory());
  if (bytes <= free) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("they may take ", engine::redis::Megabytes(bytes),
                                                   " of memory, and ", engine::redis::Megabytes(free),
                                                   " are free beside the present data"));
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
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t most, FreeMemory());
  trial_memory_ = 0;
  tool_ = std::async(std::launch::async, [this, most] {
    for (const MonoTime until = BootClock().Now() + kOtherTool;; std::this_thread::sleep_for(kTrialAnswer)) {
      absl::StatusOr<shim::ToolResult> ended =
          shim_.RunTool({shim::Tool::kRedisCheck, {conf_path(), "--mainstay-load", absl::StrCat(most)}},
                        nullptr, BootClock().Now() + kTrialTimeout);
      if (shim::RefusalCode(ended.status()) != shim::wire::Code::kBusy || BootClock().Now() >= until)
        return ended;
    }
  });
  while (tool_.wait_for(kTrialPoll) != std::future_status::ready) {
    if (interrupted_()) return absl::CancelledError("interrupted");
    absl::StatusOr<engine::redis::Info> info = PollInfo();
    // Otherwise it does not listen yet, or a script runs, and only the shim sees it grow.
    if (info.ok()) trial_memory_ = OccupiedMemory(*info);
    if (info.ok() && info->persistence && !info->persistence->loading) return info;
    MAINSTAY_RETURN_IF_ERROR(CheckMemory(trial_memory_));
  }
  return WhyEnded();
}

absl::StatusOr<engine::redis::Info> RedisTrial::Load(const backup::redis::Settings& settings,
                                                     int64_t memory) {
  own_memory_ = OccupiedMemory(own_.info);
  MAINSTAY_ASSIGN_OR_RETURN(machine_free_, AvailableMemory());
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t files, FilesInMemory(member_.data_dir));
  taken_at_first_ = own_memory_ + files;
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

// SAVE needs no fork, but its file may be memory, and the member's server may grow meanwhile.
absl::Status RedisTrial::Save(int64_t size) {
  const MonoTime deadline = BootClock().Now() + kTrialTimeout;
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t files, FilesInMemory(member_.data_dir));
  MAINSTAY_RETURN_IF_ERROR(CheckMemory(trial_memory_ + (files > 0 ? size : 0)));
  MAINSTAY_RETURN_IF_ERROR(
      server_.Send({{"CONFIG", "SET", "replica-serve-stale-data", "yes"}, {"SAVE"}}, deadline));
  for (;;) {
    if (interrupted_()) return absl::CancelledError("interrupted");
    const absl::StatusOr<std::vector<engine::redis::Reply>> replies =
        server_.Receive(BootClock().Now() + kTrialPoll);
    if (replies.ok()) return ToStatus(replies->back());
    if (!absl::IsDeadlineExceeded(replies.status()) || BootClock().Now() >= deadline) return replies.status();
    MAINSTAY_RETURN_IF_ERROR(CheckMemory(trial_memory_));
  }
}

absl::Status RedisTrial::SaveAndStop(int64_t size) {
  const std::string dir = absl::StrCat(member_.data_dir, "/", engine::redis::kRestoredFolder);
  absl::Status saved = Save(size);
  Stop();
  if (saved.ok()) return backup::redis::InstallAsAof(dir + "/dump.rdb", dir, KindOf(own_.info));
  if (absl::IsCancelled(saved)) return saved;
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end; it.increment(error)) {
    if (it->path().extension() == ".rdb" && unlink(it->path().c_str()) != 0)
      return ErrnoStatus(errno, "removing", it->path().string());
  }
  if (error) return ErrnoStatus(error.value(), "listing", dir);
  return absl::ResourceExhaustedError(saved.message());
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
