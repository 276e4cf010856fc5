#include "lib/engine/redis/client_ports.h"

#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/data_dir.h"
#include "lib/problem/redis.h"

namespace mainstay::engine::redis {
namespace {

// kube-proxy may need two of its rounds, which are a second apart.
constexpr Duration kPortsHeld = std::chrono::milliseconds(2500);
// TLS opens first: a member that finds only the plain port may take the other for blocked.
constexpr const char* kPortNames[] = {"tls-port", "port"};
// In place of a run id that is not known yet.
constexpr char kNextProcess[] = "next";

bool IsPortRefused(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && RedisCode(status).empty();
}

}  // namespace

// The run id is written last, so an incomplete note is of no process.
void ClientPorts::Load() {
  constexpr size_t kMaxNote = 256;
  const std::string text = ReadFile(NotePath(), kMaxNote).value_or("");
  NamedValues note = absl::StrSplit(text, ' ');
  run_id_ = note["run_id"];
  for (const char* name : kPortNames)
    if (note.contains(name)) closed_[name] = note[name];
  if (options_.tls.required) closed_.erase("port");
}

absl::Status ClientPorts::Prepare(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline, "server"));
  MAINSTAY_ASSIGN_OR_RETURN(NamedValues values, server_.GetParameters("*port", deadline));
  // Redis 6.2 loads the TLS files when it opens that port again.
  if (server_.version().major < 7 && tls_.listening() != 0) {
    MAINSTAY_ASSIGN_OR_RETURN(const NamedValues files, server_.GetParameters("tls-*", deadline));
    if (!tls_.FilesProblem(files).empty()) values.erase("tls-port");
  }
  NamedValues ports;
  for (const char* name : kPortNames)
    if (values.contains(name) && values[name] != "0") ports[name] = values[name];
  if (ports.empty()) return absl::OkStatus();
  return Note(std::move(ports), info.server.value_or(ServerFacts{}).run_id);
}

absl::Status ClientPorts::Note(NamedValues ports, std::string run_id) {
  run_id_ = std::move(run_id);
  MAINSTAY_RETURN_IF_ERROR(WriteTransientFile(
      NotePath(), absl::StrCat(absl::StrJoin(ports, " ", absl::PairFormatter(" ")), " run_id ", run_id_)));
  closed_ = std::move(ports);
  return absl::OkStatus();
}

absl::StatusOr<std::string> ClientPorts::StartClosed(const NamedValues& parameters) {
  NamedValues ports;
  if (PlainPort(options_) != 0) ports["port"] = absl::StrCat(PlainPort(options_));
  if (const auto own = parameters.find("tls-port"); own != parameters.end() && own->second != "0")
    ports.insert(*own);
  std::string lines;
  for (const auto& [name, port] : ports) lines += ConfLine(name, "0");
  MAINSTAY_RETURN_IF_ERROR(Note(std::move(ports), kNextProcess));
  held_until_ = BootClock().Now() + kPortsHeld;
  server_.set_defers_tls_port(!parameters.contains("tls-port"));
  return lines;
}

absl::Status ClientPorts::Close(MonoTime deadline) {
  if (!closed()) return absl::OkStatus();
  held_until_ = BootClock().Now() + kPortsHeld;
  std::vector<Command> commands;
  for (const auto& [name, port] : closed_) commands.push_back({"CONFIG", "SET", name, "0"});
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, server_.Pipeline(commands, deadline));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  return absl::OkStatus();
}

void ClientPorts::AwaitHold(MonoTime deadline) {
  const MonoTime until = std::min(deadline, held_until_);
  while (BootClock().Now() < until && server_.FetchInfo(until, "server").ok())
    if (!canceller_.Sleep(std::chrono::milliseconds(50), until).ok()) return;
}

absl::Status ClientPorts::OpenPort(const std::string& name, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply now, server_.Ask({"CONFIG", "GET", name}, deadline));
  if (ReadConfigReply(now)[name] == "0") {
    const absl::Status set = server_.Ask({"CONFIG", "SET", name, closed_[name]}, deadline).status();
    if (RedisCode(set) == "ERR")
      return absl::FailedPreconditionError(absl::StrCat(
          "the port ", closed_[name], " was closed for a change of the primary and cannot be opened again (",
          set.message(), "). End the process that has taken it, or see the server's log"));
    MAINSTAY_RETURN_IF_ERROR(set);
  }
  closed_.erase(name);
  return absl::OkStatus();
}

absl::Status ClientPorts::Open(MonoTime deadline) {
  if (server_.defers_tls_port()) {
    // Mainstay's own TLS port opens as after any start, so one that cannot open is withdrawn and tried again.
    server_.set_defers_tls_port(false);
    closed_.erase("tls-port");
    if (!closed()) Forget();
    tls_.Invalidate();
    tls_.EnsureChecked(deadline).IgnoreError();  // the next probe tries again
  }
  if (!closed()) return absl::OkStatus();
  held_until_ = MonoTime();
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline, "server"));
  if (run_id_ != kNextProcess && info.server.value_or(ServerFacts{}).run_id != run_id_) closed_.clear();
  absl::Status status;
  for (const char* name : kPortNames)
    if (closed_.contains(name)) status.Update(OpenPort(name, deadline));
  if (status.ok()) Forget();
  return status;
}

// As after a start, a server may lead with its plain port alone: it may have the only copy of the data.
absl::Status ClientPorts::OpenToLead(MonoTime deadline) {
  const absl::Status opened = Open(deadline);
  return IsPortRefused(opened) && !options_.tls.required && !closed_.contains("port") ? absl::OkStatus()
                                                                                      : opened;
}

void ClientPorts::Run(bool leads, MonoTime deadline) {
  if (!leads && BootClock().Now() < held_until_) return;
  const absl::Status opened = Open(deadline);
  // The probe reports a server that is silent or busy.
  if (IsPortRefused(opened)) board_.Set(problem::kRedisPortClosed, std::string(opened.message()));
}

void ClientPorts::Forget() {
  closed_.clear();
  server_.set_defers_tls_port(false);
  held_until_ = MonoTime();
  unlink(NotePath().c_str());  // one that stays names ports that are open, or another process
  board_.Forget(problem::kRedisPortClosed);
}

}  // namespace mainstay::engine::redis
