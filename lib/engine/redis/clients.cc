#include "lib/engine/redis/clients.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/info/client_list.h"

namespace mainstay::engine::redis {
namespace {

// Commands that may write through the commands that they run, or that only follow a write.
bool ImpliesWrite(const std::string& command) {
  for (const char* one : {"exec", "eval", "evalsha", "fcall", "wait", "waitaof"})
    if (command == one) return true;
  return false;
}

// Whether an entry of COMMAND INFO (name, arity, flags, ...) has the flag "write".
bool Writes(const Reply& entry) {
  return entry.items.size() > 2 && std::any_of(entry.items[2].items.begin(), entry.items[2].items.end(),
                                               [](const Reply& flag) { return flag.text == "write"; });
}

}  // namespace

// Disconnects all clients: subscribers and blocked writers would otherwise stay on a demoted primary.
absl::Status Clients::CutAll(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies,
                            server_.Pipeline({{"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"},
                                              {"CLIENT", "KILL", "TYPE", "pubsub", "SKIPME", "yes"}},
                                             deadline));
  if (options_.own_kills != nullptr) *options_.own_kills += static_cast<int64_t>(replies.size());
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  server_.probe().Close();  // the probe's connection was killed too
  if (options_.cut) options_.cut(replies[0].integer, replies[1].integer);
  return absl::OkStatus();
}

absl::StatusOr<int64_t> Clients::CutSessions(const std::vector<int64_t>& ids, MonoTime deadline) {
  if (ids.empty()) return 0;
  std::vector<Command> commands;
  for (const int64_t id : ids) commands.push_back({"CLIENT", "KILL", "ID", absl::StrCat(id)});
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, server_.Pipeline(commands, deadline));
  if (options_.own_kills != nullptr) *options_.own_kills += static_cast<int64_t>(ids.size());
  int64_t cut = 0;
  for (const Reply& reply : replies) cut += reply.integer;  // 0 for a client that already left
  if (cut > 0 && options_.cut) options_.cut(cut, 0);
  return cut;
}

// Disconnects clients that connected after the demotion: a Service that had not switched yet sent them here.
absl::StatusOr<int64_t> Clients::CutNewcomers(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply list, server_.Ask({"CLIENT", "LIST"}, deadline));
  std::vector<int64_t> ids;
  for (const ClientSession& session : ParseClientList(list.text))
    if (IsForeign(session)) ids.push_back(session.id);
  return CutSessions(ids, deadline);
}

// Disconnects clients whose last command was a write: they took this replica for the primary.
absl::Status Clients::CutWriters(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply list, server_.Ask({"CLIENT", "LIST"}, deadline));
  const std::vector<ClientSession> sessions = ParseClientList(list.text);
  std::set<std::string> commands;
  for (const ClientSession& session : sessions)
    if (IsApplication(session)) commands.insert(session.command);
  if (commands.empty()) return absl::OkStatus();
  Command ask = {"COMMAND", "INFO"};
  ask.insert(ask.end(), commands.begin(), commands.end());
  MAINSTAY_ASSIGN_OR_RETURN(const Reply flags, server_.Ask(ask, deadline));
  std::set<std::string> writing;
  size_t i = 0;
  for (const std::string& command : commands) {
    if (ImpliesWrite(command) || (i < flags.items.size() && Writes(flags.items[i]))) writing.insert(command);
    ++i;
  }
  std::vector<int64_t> ids;
  for (const ClientSession& session : sessions)
    if (IsApplication(session) && writing.count(session.command) > 0) ids.push_back(session.id);
  // Redis does not say whose write it refused, and a pipeline may end with a read.
  if (const auto until = former_primary_.misrouted_until(); until && ids.empty()) {
    const MonoTime now = BootClock().Now();
    const auto seconds = [](Duration d) { return std::chrono::ceil<std::chrono::seconds>(d).count(); };
    for (const ClientSession& session : sessions)
      if (MayHaveWritten(session, seconds(now - *until), seconds(now - probed_at_)))
        ids.push_back(session.id);
  }
  return CutSessions(ids, deadline).status();
}

// Runs after each probe of a replica. A client with an ordinary connection pool would otherwise stay
// connected for ever, and all its writes would be refused.
void Clients::SendAway(const Info& info, const Reply& written, MonoTime deadline) {
  const auto count = [&info](const char* code) {
    const auto it = info.errors.find(code);
    return it == info.errors.end() ? 0 : it->second;
  };
  // Redis 6.2 counts a script's refused write as ERR.
  const int64_t refused = count("READONLY") + (server_.version().major < 7 ? count("ERR") : 0);
  const bool more = refused > refused_writes_;
  refused_writes_ = refused + (written.ErrorCode() == "READONLY" ? 1 : 0);  // the probe's own, after its INFO
  absl::Status status;
  if (MayBeMisrouted()) {
    const absl::StatusOr<int64_t> cut = CutNewcomers(deadline);
    status = cut.status();
    if (cut.ok()) former_primary_.RecordProbe(*cut, info.replication->link_up, BootClock().Now());
  }
  if (more) status.Update(CutWriters(deadline));
  probed_at_ = BootClock().Now();
  static LogLimiter limiter(std::chrono::seconds(30));
  if (uint64_t held = 0; !status.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "clients of the former primary may still be connected here",
        {{"error", status}});
}

}  // namespace mainstay::engine::redis
