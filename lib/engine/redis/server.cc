#include "lib/engine/redis/server.h"

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

absl::StatusOr<Endpoint> Server::Own() const {
  MAINSTAY_ASSIGN_OR_RETURN(std::string password, LoadPassword(AgentPasswordPath(options_)));
  return Endpoint{options_.socket, "", 0, kAgentUser, std::move(password)};
}

absl::Status Server::Connect(MonoTime deadline) {
  if (control_.open()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Endpoint own, Own());
  const absl::Status connected =
      control_.Connect(own, std::min(deadline, BootClock().Now() + options_.connect_timeout));
  if (!IsOutOfConnections(connected) || !probe_.open() || probe_.owed() > 0) return connected;
  std::swap(control_, probe_);  // a server that cannot be demoted would have to be killed
  return absl::OkStatus();
}

void Server::Disconnect() {
  control_.Close();
  probe_.Close();
}

absl::StatusOr<std::vector<Reply>> Server::Pipeline(const std::vector<Command>& commands, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Connect(deadline));
  return control_.CallAll(commands, deadline);
}

absl::StatusOr<std::vector<Reply>> Server::AskAll(const std::vector<Command>& commands, MonoTime deadline) {
  const bool kept = control_.open();
  MAINSTAY_RETURN_IF_ERROR(Connect(deadline));
  absl::StatusOr<std::vector<Reply>> replies = control_.CallAll(commands, deadline);
  // A connection to an earlier process fails at first use: retry. All commands sent here are idempotent.
  if (kept && absl::IsUnavailable(replies.status())) return Pipeline(commands, deadline);
  return replies;
}

absl::StatusOr<Reply> Server::Ask(const Command& command, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<Reply> replies, AskAll({command}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(replies[0]));
  return std::move(replies[0]);
}

absl::StatusOr<NamedValues> Server::GetParameters(const std::string& pattern, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, Ask({"CONFIG", "GET", pattern}, deadline));
  return ParametersIn(reply);
}

NamedValues Server::ParametersIn(const Reply& reply) const {
  NamedValues values = ReadConfigReply(reply);
  for (const auto& [name, port] : closed_ports_)
    if (const auto it = values.find(name); it != values.end() && it->second == "0") it->second = port;
  return values;
}

absl::StatusOr<Info> Server::FetchInfo(MonoTime deadline, const char* section) {
  Command command = {"INFO"};
  if (section != nullptr) command.emplace_back(section);
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, Ask(command, deadline));
  absl::StatusOr<Info> info = ParseInfo(reply.text);
  if (info.ok() && info->server.has_value())
    version_ = ParseVersion(info->server->valkey, info->server->version);
  return info;
}

// Returns INFO, after trying SCRIPT KILL on a running script. Otherwise the process would have to be killed,
// and its data lost. SCRIPT KILL works only on a script that has not written yet.
absl::StatusOr<Info> Server::FetchInfoKillingScripts(MonoTime deadline) {
  absl::StatusOr<Info> info = FetchInfo(deadline);
  while (RedisCode(info.status()) == "BUSY") {
    static_cast<void>(Ask({"SCRIPT", "KILL"}, deadline));
    if (!canceller_.Sleep(milliseconds(20), deadline).ok()) break;
    info = FetchInfo(deadline);
  }
  return info;
}

absl::StatusOr<Info> Server::Ready(MonoTime deadline) {
  bool loaded = false;
  const absl::Cleanup idle = [&] {
    if (loaded) board_.SetActivity("");
  };
  for (;;) {
    absl::StatusOr<Info> info = FetchInfo(deadline);
    if (info.ok() && info->persistence.has_value() && info->replication.has_value() &&
        !info->persistence->loading) {
      launched_ = false;
      return info;
    }
    // Unavailable is retried, because the server listens only a moment after its start. Other errors are
    // final, but for BUSY from a script in a restored file.
    const bool script = launched_ && RedisCode(info.status()) == "BUSY";
    if (!info.ok() && !absl::IsUnavailable(info.status()) && !script) return info.status();
    answered_ = answered_ || info.ok();
    if (info.ok()) {
      loaded = true;
      const PersistenceFacts facts = info->persistence.value_or(PersistenceFacts{});
      board_.SetActivity(
          absl::StrCat("loading: ", facts.loading_loaded, " of ", facts.loading_total, " bytes"),
          election::DbState::kStarting);
    }
    const absl::Status slept = canceller_.Sleep(milliseconds(info.ok() ? 50 : 10), deadline);
    if (!slept.ok()) return info.ok() ? slept : info.status();
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
    if (!state.running())
      return absl::InternalError(options_.program + " exited during startup; its log says why");
  }
}

absl::Status Server::Launch(MonoTime deadline) {
  answered_ = false;
  launched_ = true;
  Disconnect();
  return shim_.Start(shim::StartKind::kStandby, 0, deadline).status();
}

absl::Status Server::Stop(MonoTime deadline) {
  // Or else the shutdown waits a few seconds for the recorder, which acknowledges nothing.
  if (admits_backups_)
    Ask({"ACL", "DELUSER", kBackupUser}, std::min(deadline, BootClock().Now() + milliseconds(200)))
        .IgnoreError();
  Disconnect();
  const MonoTime clean_until =
      std::min(deadline - seconds(1), BootClock().Now() + guard_.Active().stop_timeout);
  const MonoTime until = std::max(clean_until, std::min(deadline, BootClock().Now() + milliseconds(200)));
  const absl::StatusOr<shim::Exited> exited = shim_.Stop(until);
  if (exited.ok() || absl::IsCancelled(exited.status())) return exited.status();
  // With a full disk redis-server refuses to exit, because it cannot save.
  Log(LogLevel::kWarn, "redis", "no clean shutdown in time: killing", {{"error", exited.status()}});
  return shim_.Kill(std::max(deadline, BootClock().Now() + seconds(2)));
}

// Cancels the shim's deadline once the server cannot write. Only for this server's own term: the fence of a
// later epoch stays armed.
absl::Status Server::Disarm(election::Epoch epoch, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.armed.has_value() || state.armed->epoch > epoch) return absl::OkStatus();
  return shim_.Disarm(state.armed->epoch, deadline);
}

bool EndedByItself(const shim::State& state) {
  const std::optional<shim::Exited>& exit = state.last_exit;
  if (!exit.has_value() || exit->starts != state.starts || exit->cause != shim::Cause::kUnasked) return false;
  return !exit->clean() && !(WIFSIGNALED(exit->wait_status) && WTERMSIG(exit->wait_status) == SIGKILL);
}

}  // namespace mainstay::engine::redis
