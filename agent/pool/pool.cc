#include "agent/pool/pool.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "agent/pool/controller.h"
#include "agent/pool/run_dir.h"
#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/process.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/http/server.h"

namespace mainstay::pool {
namespace {

// sd_notify(3). Its watchdog replaces a frozen process, which could otherwise leave PgBouncer paused.
void NotifySystemd() {
  constexpr absl::string_view kAlive = "READY=1\nWATCHDOG=1";
  const char* path = getenv("NOTIFY_SOCKET");
  sockaddr_un to{.sun_family = AF_UNIX};
  if (path == nullptr || strlen(path) >= sizeof(to.sun_path)) return;
  memcpy(to.sun_path, path, strlen(path));
  if (path[0] == '@') to.sun_path[0] = '\0';
  const UniqueFd fd(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + strlen(path));
  if (sendto(fd.get(), kAlive.data(), kAlive.size(), 0, reinterpret_cast<sockaddr*>(&to), size) >= 0) return;
  const absl::Status error = ErrnoStatus(errno, "writing to", path);
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "pool", "systemd cannot be notified", {{"error", error}});
}

void Answer(Controller* controller, const http::Request& request, const http::Reply& reply) {
  const auto verdict = [&](const std::string& problem) {
    reply({.status = problem.empty() ? 200 : 503, .body = (problem.empty() ? "ok" : problem) + "\n"});
  };
  if (!http::IsSafe(request.method))
    return reply({.status = 405, .headers = {{"Allow", "GET, HEAD, OPTIONS"}}});
  if (request.path == "/livez") return verdict(controller->Alive() ? "" : "stalled");
  if (request.path == "/readyz") return verdict(controller->WhyUnready());
  if (request.path != "/metrics") return reply({.status = 404, .body = "try /livez, /readyz or /metrics\n"});
  const bool queued = controller->Scrape([reply](std::string page) {
    reply({.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = std::move(page)});
  });
  if (!queued) verdict("too many scrapes at once");
}

absl::Status Serve(const agent::PoolSettings& settings, const agent::ConfigSource& source) {
  const auto lock = FileLock::AcquireDir(settings.run_dir, BootClock().Now() + std::chrono::seconds(1));
  if (absl::IsDeadlineExceeded(lock.status()))
    return absl::FailedPreconditionError("another `mainstay pool` uses " + settings.run_dir +
                                         ": give each its own run_dir");
  MAINSTAY_RETURN_IF_ERROR(lock.status());
  agent::AsioLoop loop;
  const auto controller = std::make_shared<Controller>(settings, source);
  const auto server = http::Server::Start(loop.io(), {.address = settings.listen.http},
                                          [&](const http::Request& request, const http::Reply& reply) {
                                            Answer(controller.get(), request, reply);
                                          });
  MAINSTAY_RETURN_IF_ERROR(server.status());
  bool leaving = false;
  loop.HandleSignals([&](int signal) {
    if (signal == SIGHUP) return controller->Reload();
    if (std::exchange(leaving, true)) return loop.Stop();
    Log(LogLevel::kInfo, "pool", "stopping");
    controller->Leave();
  });
  const std::function<void()> tick = [&] {
    if (controller->ended()) return loop.Stop();
    if (controller->Alive()) NotifySystemd();
    loop.At(loop.Now() + std::chrono::milliseconds(500), tick);
  };
  agent::BackgroundThread::Start(controller, "pool", 0);
  loop.Post(tick);
  loop.Run();
  if (!controller->Stop(std::chrono::seconds(5))) _Exit(agent::kExitForced);  // it may still use the loop
  return absl::OkStatus();
}

}  // namespace

int Run(const agent::PoolSettings& settings, const agent::ConfigSource& source, bool prepare) {
  agent::SetUpDaemon(settings.log);
  const absl::StatusOr<RunFiles> files = WriteRunDir(settings);
  if (files.ok() && !files->inputs.ok())
    Log(LogLevel::kWarn, "pool", "a file cannot be used yet", {{"error", files->inputs}});
  const absl::Status status = files.ok() && !prepare ? Serve(settings, source) : files.status();
  if (status.ok()) return agent::kExitStopped;
  Log(LogLevel::kError, "pool", "cannot start", {{"error", status}});
  return agent::kExitCannotStart;
}

absl::Status Reconnect(const agent::PoolSettings& settings) {
  Console console(settings);
  MAINSTAY_RETURN_IF_ERROR(console.Connect());
  return console.Renew(settings.size);
}

}  // namespace mainstay::pool
