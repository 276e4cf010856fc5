#include "lib/engine/redis/settings.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/write_if_changed.h"
#include "lib/engine/redis/conf/conf.h"

namespace mainstay::engine::redis {

using std::chrono::seconds;

namespace {

constexpr int kRounds = 300;  // the parser reports one bad line per run
constexpr char kNoVectorThreads[] = "vset-force-single-threaded-execution";

// They end redis.conf for as long as they are in force, so that the next agent knows it too.
std::string ReplayLines() {
  return "# Until the append-only file is loaded:\n" + ConfLine(kNoVectorThreads, "yes");
}

// nullopt: redis.conf does not end with them.
std::optional<std::string> ConfWithoutReplay(const Options& options) {
  constexpr size_t kMaxConf = 4 << 20;
  const std::string conf = ReadFile(ConfPath(options), kMaxConf).value_or(""), lines = ReplayLines();
  if (!conf.ends_with(lines)) return std::nullopt;
  return conf.substr(0, conf.size() - lines.size());
}

// Whether CONFIG SET failed only because the parameter can be set in redis.conf alone, and needs a restart.
bool NeedsRestart(const absl::Status& refused) {
  for (const char* words : {"immutable", "protected", "Unknown option", "Unsupported CONFIG"})
    if (absl::StrContains(refused.message(), words)) return true;
  return false;
}

// A lower maxmemory must not evict keys under the old policy while noeviction is on its way.
std::vector<std::pair<std::string, std::string>> InSafeOrder(const Parameters& parameters) {
  std::vector<std::pair<std::string, std::string>> out(parameters.begin(), parameters.end());
  std::stable_partition(out.begin(), out.end(),
                        [](const auto& one) { return absl::EqualsIgnoreCase(one.second, "noeviction"); });
  return out;
}

}  // namespace

// Runs the server's parser on a trial redis.conf; the process exits before it opens anything. Costs about
// 20 ms. nullopt: an older shim lacks this tool; the server then reports bad settings when it starts.
absl::StatusOr<std::optional<ConfParseError>> ServerSettings::Parse(const std::string& conf,
                                                                    MonoTime deadline) {
  const std::string path = TrialPath(options_);
  MAINSTAY_RETURN_IF_ERROR(WriteTransientFile(path, conf));
  const absl::StatusOr<shim::ToolResult> result =
      shim_.RunTool({shim::Tool::kRedisCheck, {path, "--mainstay-check"}, "", false}, nullptr,
                    std::min(deadline, BootClock().Now() + seconds(5)));
  unlink(path.c_str());
  if (absl::IsCancelled(result.status())) return result.status();
  return result.ok() ? ReadConfParseError(result->err) : std::nullopt;
}

absl::StatusOr<bool> ServerSettings::RefuseIfUnknown(const std::string& name, MonoTime deadline) {
  absl::Status status;
  const bool refused = guard_.RefuseIfUnknown(name, program_version_, [&](const std::string& conf) {
    const absl::StatusOr<std::optional<ConfParseError>> error = Parse(conf, deadline);
    status = error.status();
    return error.value_or(std::nullopt);
  });
  MAINSTAY_RETURN_IF_ERROR(status);
  return refused;
}

absl::StatusOr<bool> ServerSettings::RefuseUnknownNames(absl::string_view start_error, MonoTime deadline) {
  if (!start_error.empty() && !absl::StrContains(start_error, "Module Configuration detected")) return false;
  const Parameters active = guard_.Active().parameters;
  const Parameters accepted = guard_.Accepted().value_or(Parameters());
  bool any = false;
  for (const auto& [name, value] : active) {
    if (accepted.contains(name)) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const bool refused, RefuseIfUnknown(name, deadline));
    any = any || refused;
  }
  return any;
}

// Runs the parser once, and again for each refused line.
absl::Status ServerSettings::Validate(MonoTime deadline) {
  for (int round = 0; round < kRounds && !guard_.validated(); ++round) {
    const Settings settings = guard_.Active();
    const std::set<std::string> unknown = guard_.Unknown();
    MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, BuildConf({&options_, &settings, "", "", &unknown}));
    MAINSTAY_ASSIGN_OR_RETURN(const std::optional<ConfParseError> trial, Parse(conf, deadline));
    if (!trial.has_value()) break;
    program_version_ = trial->server;
    const std::vector<std::string> lines = absl::StrSplit(conf, '\n');
    if (static_cast<size_t>(trial->line) >= lines.size()) {  // the parser accepted every line
      const bool old_aof = !HasAofFolder(program_version_) && WantsAof(settings);
      if (old_aof &&
          guard_.Refuse("appendonly", "Mainstay supports append-only files only from Redis 7.0 on"))
        continue;
      guard_.MarkValidated();
      break;
    }
    const std::string& line = lines[static_cast<size_t>(trial->line) - 1];
    const std::string name = line.substr(0, line.find(' '));
    if (!guard_.Refuse(name, trial->words))
      return absl::FailedPreconditionError(absl::StrCat(options_.program, " refuses '", name,
                                                        "', which Mainstay needs (", trial->words,
                                                        "): install Redis 6.2 or later"));
  }
  return absl::OkStatus();
}

void ServerSettings::OnLaunched() {
  in_force_ = guard_.Active().parameters;
  board_.SetPendingRestart({});
}

// Redis 8 writes VADD with the option CAS into its file, and crashes when it replays that in a thread.
std::string ServerSettings::ConfForReplay() const {
  const bool likely = !program_version_.valkey && program_version_.major >= 8;
  return likely || drift_.Knows(kNoVectorThreads) ? ReplayLines() : "";
}

bool ServerSettings::ConfIsForReplay() const { return ConfWithoutReplay(options_).has_value(); }

absl::Status ServerSettings::EndReplay(MonoTime deadline) {
  const std::optional<std::string> conf = ConfWithoutReplay(options_);
  if (!conf.has_value()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline));  // with the version
  if (info.persistence.value_or(PersistenceFacts{}).loading)
    return absl::UnavailableError("the server still loads its data; the settings take effect after that");
  const Parameters configured = guard_.Active().parameters;
  const auto wanted = configured.find(kNoVectorThreads);
  const std::string preset = MayLoseVectorAttributes(server_.version()) ? "yes" : "no";
  MAINSTAY_RETURN_IF_ERROR(
      SetParameter(kNoVectorThreads, wanted == configured.end() ? preset : wanted->second, deadline));
  // The next review tries again, so a full volume need not keep the server closed.
  if (const absl::Status written = WriteIfChanged(ConfPath(options_), *conf); !written.ok())
    Log(LogLevel::kWarn, "redis", "redis.conf could not be written: check the data volume",
        {{"error", written}});
  return absl::OkStatus();
}

// Without threads, VADD ignores CAS. This is no line of redis.conf, because a server without vector sets would
// not start. A value that was removed from the configuration stays until the next start, like any other.
absl::Status ServerSettings::PresetVectorThreads(MonoTime deadline) {
  const bool configured = guard_.Active().parameters.contains(kNoVectorThreads) ||
                          (in_force_.has_value() && in_force_->contains(kNoVectorThreads));
  if (configured || !drift_.Knows(kNoVectorThreads)) return absl::OkStatus();
  // An agent that has adopted a running server does not know its version yet.
  MAINSTAY_RETURN_IF_ERROR(server_.FetchInfo(deadline, "server").status());
  if (!MayLoseVectorAttributes(server_.version())) return absl::OkStatus();
  return SetParameter(kNoVectorThreads, "yes", deadline);
}

absl::Status ServerSettings::SetParameter(const std::string& name, const std::string& value,
                                          MonoTime deadline) {
  if (name == "tls-replication") return absl::OkStatus();  // ReplicationLink sets it together with the port
  const Command set = {"CONFIG", "SET", name,
                       name == "tls-ca-cert-file" ? tls_port_.CaForServer(value) : value};
  drift_.OnSet(name);
  if (name != "appendonly" || value != "yes" || data_.aof_age != AofAge::kOutdated)
    return server_.Ask(set, deadline).status();
  // The new AOF starts with the current data, and has no position until its first mark. So read the offset in
  // the same pipeline.
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies,
                            server_.Pipeline({{"INFO", "replication"}, set}, deadline));
  const auto info = ParseInfo(replies[0].text);
  if (info.ok() && info->replication.has_value() && !replies[1].is_error()) {
    DataState next = data_;
    next.copy_reach = {data_.term, ToPosition(info->replication->offset)};
    next.copy = {MarkAof(options_.data_dir).seq + 1, 0};
    dir_.Keep(next);
  }
  return ToStatus(replies[1]);
}

// Sets parameters one by one, so that a refusal names its parameter. A restart is pending for parameters that
// only redis.conf can set, and for removed ones, whose defaults only the server knows.
absl::Status ServerSettings::Apply(MonoTime deadline) {
  if (!in_force_.has_value()) {
    const std::optional<Parameters> accepted = guard_.Accepted();
    in_force_ = accepted.value_or(guard_.Active().parameters);  // the server predates this agent
    // An agent of 0.1.0 sent the configured values, not their substitutes.
    for (auto it = in_force_->begin(); it != in_force_->end();)
      it = !accepted.has_value() && MayBeReplaced(it->first) ? in_force_->erase(it) : std::next(it);
    in_force_->erase("save");  // Redis 6.2 ignored the `save` line that an agent of 0.1.0 wrote
  }
  MAINSTAY_RETURN_IF_ERROR(tls_port_.Review(deadline));
  tls_.Invalidate();
  // TlsCheck reports bad files.
  const bool loadable = tls_.FilesProblem(guard_.Active().parameters).empty() && !tls_port_.serves_fallback();
  const auto holds = [this](const std::string& name, const std::string& value) {
    const auto now = in_force_->find(name);
    return now != in_force_->end() && now->second == value;
  };
  const Parameters wanted = guard_.Active().parameters;
  const bool module_pending = wanted.contains("loadmodule") && !holds("loadmodule", wanted.at("loadmodule"));
  for (bool again = true; again;) {  // a refused parameter falls back to its former value
    again = false;
    // First, or the old backlog would fill a lower maxmemory, and all keys would be evicted.
    MAINSTAY_RETURN_IF_ERROR(SetBuffers(deadline));
    for (const auto& [name, value] : InSafeOrder(guard_.Active().parameters)) {
      // Set TLS file parameters again: that makes the server reload a renewed certificate.
      const bool file = loadable && absl::StartsWith(name, "tls-") && absl::EndsWith(name, "-file");
      // If somebody changed it by hand, the configuration wins now, as it would at a start.
      if (holds(name, value) && !file && drift_.changed().count(name) == 0) continue;
      const absl::Status set = SetParameter(name, value, deadline);
      if (set.ok()) {
        in_force_->insert_or_assign(name, value);
      } else if (RedisCode(set).empty()) {
        return set;
      } else if (!NeedsRestart(set) || !guard_.validated()) {
        again = guard_.Refuse(name, set.message()) || again;
      } else if (absl::StrContains(set.message(), "Unknown option") && !module_pending) {
        MAINSTAY_RETURN_IF_ERROR(RefuseIfUnknown(name, deadline).status());
      }
    }
  }
  MAINSTAY_RETURN_IF_ERROR(PresetVectorThreads(deadline));
  const Settings next = guard_.Active();
  std::set<std::string> waiting;
  for (const auto& [name, value] : next.parameters)
    if (!holds(name, value)) waiting.insert(name);
  for (const auto& [name, value] : *in_force_)
    if (next.parameters.count(name) == 0) waiting.insert(name);
  board_.SetPendingRestart(std::vector<std::string>(waiting.begin(), waiting.end()));
  MAINSTAY_RETURN_IF_ERROR(guard_.Ran(*in_force_));
  return KeepMinReplicas(deadline);
}

absl::Status ServerSettings::KeepMinReplicas(MonoTime deadline) {
  const std::string least = absl::StrCat(guard_.Active().min_replicas);
  return server_.Ask({"CONFIG", "SET", "min-replicas-to-write", least}, deadline).status();
}

// Restores the configured appendonly: the server starts with whichever value loads the newest file. Runs at
// each probe, because the agent may die before setting it, or the server may refuse it for now.
void ServerSettings::KeepAof(const Info& info, MonoTime deadline) {
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  const ReplicationFacts replication = info.replication.value_or(ReplicationFacts{});
  const bool wanted = WantsAof(guard_.Active());
  // Redis turns the AOF off during a full resync, and back on by itself.
  if (!info.persistence.has_value() || facts.aof == wanted || facts.loading || replication.syncing) return;
  const absl::Status set = SetParameter("appendonly", wanted ? "yes" : "no", deadline);
  static LogLimiter limiter(seconds(30));
  if (uint64_t held = 0; !set.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "appendonly differs from the configuration",
        {{"wanted", wanted}, {"error", set}});
}

absl::Status ServerSettings::Compare(const NamedValues& own, MonoTime deadline) {
  const Command get = {"CONFIG", "GET", "*"};
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies,
                            server_.AskAll({{"INFO", "server"}, get}, deadline));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, ParseInfo(replies[0].text));
  NamedValues values = server_.ParametersIn(replies[1]);
  bool mended = false;
  for (const auto& [name, value] : own) {
    const auto now = values.find(name);
    if (now == values.end() || now->second == value) continue;
    if (value != kNobody)
      Log(LogLevel::kWarn, "redis", "a parameter that Mainstay manages was changed: restoring it",
          {{"name", name}});
    MAINSTAY_RETURN_IF_ERROR(server_.Ask({"CONFIG", "SET", name, value}, deadline).status());
    mended = true;
  }
  if (mended) {
    MAINSTAY_ASSIGN_OR_RETURN(const Reply again, server_.Ask(get, deadline));
    values = server_.ParametersIn(again);
  }
  drift_.Expect(tls_port_.TakeChanges());
  const absl::Status saved = drift_.Observe(info.server.value_or(ServerFacts{}).run_id, std::move(values));
  static LogLimiter limiter(std::chrono::minutes(10));
  if (uint64_t held = 0; !saved.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "the server's parameters could not be saved: check the data volume",
        {{"error", saved}});
  return absl::OkStatus();
}

}  // namespace mainstay::engine::redis
