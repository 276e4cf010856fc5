#include "agent/backup/worker_process.h"

#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "absl/strings/ascii.h"
#include "lib/base/strings.h"

extern char** environ;

namespace mainstay::agent {

constexpr size_t kMaxSaid = 64 * 1024;
constexpr size_t kMaxWords = 600;
constexpr size_t kMaxData = 192 * 1024;  // must fit into a gRPC message

absl::Status HelperProcess::Start(std::vector<std::string> arguments, Output output) {
  output_ = output;
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  said_.reset(memfd_create("mainstay-helper", MFD_CLOEXEC));
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, said_.get(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, said_.get(), STDERR_FILENO);
  // Our threads block signals, and a child would inherit that mask.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  const int error = posix_spawn(&pid_, "/proc/self/exe", &files, &attributes, argv.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error == 0) return absl::OkStatus();
  pid_ = -1;
  return ErrnoStatus(error, "starting", "/proc/self/exe");
}

std::string HelperProcess::Doing() const {
  char text[kMaxWords];
  const ssize_t size = running() ? pread(said_.get(), text, sizeof text, 0) : 0;
  const std::string line(text, size > 0 ? static_cast<size_t>(size) : 0);
  return line.substr(0, line.find('\n'));
}

std::optional<HelperProcess::End> HelperProcess::Ended() {
  int status = 0;
  if (pid_ <= 0 || waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = -1;
  lseek(said_.get(), 0, SEEK_SET);
  const bool ok = WIFEXITED(status) && WEXITSTATUS(status) == 0;
  if (ok && output_ == Output::kData) {
    absl::StatusOr<std::string> data = ReadFd(said_.get(), "its output", kMaxData);
    said_.reset();
    return data.ok() ? End{true, *std::move(data)} : End{false, std::string(data.status().message())};
  }
  End end{ok, Cut(absl::StripAsciiWhitespace(ReadFd(said_.get(), "its output", kMaxSaid).value_or("")),
                  kMaxWords)};
  said_.reset();
  if (!end.ok && end.said.empty()) end.said = "the process was killed";
  return end;
}

void HelperProcess::Kill() {
  if (pid_ <= 0) return;
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
  pid_ = -1;
}

}  // namespace mainstay::agent
