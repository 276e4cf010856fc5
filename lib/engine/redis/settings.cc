// Applies and reloads Redis parameters and ACL users. The server's own parser validates the parameters before
// a start; a running server validates changed parameters and each user separately. Refused settings are never
// written to the server's files (settings_guard.h), so they cannot keep it from starting.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/log.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {

using std::chrono::seconds;

namespace {

constexpr int kRounds = 300;  // the parser reports one bad line per run

absl::StatusOr<std::string> ReadUsersFile(const std::string& path) {
  return ReadTextFile(path, kMaxUsersFile);
}

// No fsync: the file is read once, right away.
absl::Status WriteTrial(const std::string& path, const std::string& text) {
  unlink(path.c_str());
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, "creating", path);
  return WriteFd(fd.get(), text, path);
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

// ---- parameters ----

// Runs the server's parser on a trial redis.conf; the process exits before it opens anything. Costs about
// 20 ms, and as much again for each refused line.
absl::Status RedisEngine::TrySettings(MonoTime deadline) {
  const std::string path = TrialPath(options_);
  absl::Status status = absl::OkStatus();
  for (int round = 0; round < kRounds && !guard_.validated() && status.ok(); ++round) {
    const Settings settings = guard_.Active();
    const std::set<std::string> unknown = guard_.Unknown();
    MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, BuildConf({&options_, &settings, "", "", &unknown}));
    MAINSTAY_RETURN_IF_ERROR(WriteTrial(path, conf));
    const absl::StatusOr<shim::ToolResult> result =
        shim_.RunTool({shim::Tool::kRedisCheck, {path, "--mainstay-check"}, "", false}, nullptr,
                      std::min(deadline, BootClock().Now() + seconds(5)));
    const std::optional<ConfParseError> trial = result.ok() ? ReadConfParseError(result->err) : std::nullopt;
    // An older shim lacks this tool; the server then reports bad settings when it starts.
    if (!trial.has_value()) {
      if (absl::IsCancelled(result.status())) status = result.status();
      break;
    }
    server_version_ = trial->server;
    const std::vector<std::string> lines = absl::StrSplit(conf, '\n');
    if (static_cast<size_t>(trial->line) >= lines.size()) {  // the parser accepted every line
      const bool old_aof = !HasAofFolder(server_version_) && WantsAof(settings);
      if (old_aof &&
          guard_.Refuse("appendonly", "Mainstay supports append-only files only from Redis 7.0 on"))
        continue;
      guard_.MarkValidated();
      break;
    }
    const std::string& line = lines[static_cast<size_t>(trial->line) - 1];
    const std::string name = line.substr(0, line.find(' '));
    if (!guard_.Refuse(name, trial->words))
      status = absl::FailedPreconditionError(absl::StrCat(options_.program, " refuses '", name,
                                                          "', which Mainstay needs (", trial->words,
                                                          "): install Redis 6.2 or later"));
  }
  unlink(path.c_str());
  return status;
}

absl::Status RedisEngine::SetParameter(const std::string& name, const std::string& value, MonoTime deadline) {
  const Command set = {"CONFIG", "SET", name, value};
  config_drift_.OnSet(name);
  if (name != "appendonly" || value != "yes" || data_.aof_age != AofAge::kOutdated)
    return Ask(set, deadline).status();
  // The new AOF starts with the current data, and has no position until its first mark. So read the offset in
  // the same pipeline.
  MAINSTAY_RETURN_IF_ERROR(Control(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies,
                            control_.CallAll({{"INFO", "replication"}, set}, deadline));
  const auto info = ParseInfo(replies[0].text);
  if (info.ok() && info->replication.has_value() && !replies[1].is_error()) {
    DataState next = data_;
    next.copy_reach = {data_.term, ToPosition(info->replication->offset)};
    next.copy = {MarkAof(options_.data_dir).seq + 1, 0};
    Keep(next);
  }
  return ToStatus(replies[1]);
}

// Sets parameters one by one, so that a refusal names its parameter. A restart is pending for parameters that
// only redis.conf can set, and for removed ones, whose defaults only the server knows.
absl::Status RedisEngine::ApplySettings(MonoTime deadline) {
  if (!in_force_.has_value()) {
    const std::optional<Parameters> accepted = guard_.Accepted();
    in_force_ = accepted.value_or(guard_.Active().parameters);  // the server predates this agent
    // An agent of 0.1.0 sent the configured values, not their substitutes.
    for (auto it = in_force_->begin(); it != in_force_->end();)
      it = !accepted.has_value() && MayBeReplaced(it->first) ? in_force_->erase(it) : std::next(it);
    in_force_->erase("save");  // Redis 6.2 ignored the `save` line that an agent of 0.1.0 wrote
  }
  const auto holds = [this](const std::string& name, const std::string& value) {
    const auto now = in_force_->find(name);
    return now != in_force_->end() && now->second == value;
  };
  for (bool again = true; again;) {  // a refused parameter falls back to its former value
    again = false;
    // First, or the old backlog would fill a lower maxmemory, and all keys would be evicted.
    MAINSTAY_RETURN_IF_ERROR(SetBuffers(deadline));
    for (const auto& [name, value] : InSafeOrder(guard_.Active().parameters)) {
      // Always set TLS file parameters again: that makes the server reload a renewed certificate.
      const bool file = absl::StartsWith(name, "tls-") && absl::EndsWith(name, "-file");
      // If somebody changed it by hand, the configuration wins now, as it would at a start.
      if (holds(name, value) && !file && config_drift_.changed().count(name) == 0) continue;
      const absl::Status set = SetParameter(name, value, deadline);
      if (set.ok()) {
        in_force_->insert_or_assign(name, value);
      } else if (RedisCode(set).empty()) {
        return set;
      } else if (!NeedsRestart(set) || !guard_.validated()) {
        again = guard_.Refuse(name, set.message()) || again;
      }
    }
  }
  const Settings next = guard_.Active();
  std::set<std::string> waiting;
  for (const auto& [name, value] : next.parameters)
    if (!holds(name, value)) waiting.insert(name);
  for (const auto& [name, value] : *in_force_)
    if (next.parameters.count(name) == 0) waiting.insert(name);
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    pending_restart_.assign(waiting.begin(), waiting.end());
  }
  MAINSTAY_RETURN_IF_ERROR(guard_.Ran(*in_force_));
  return Ask({"CONFIG", "SET", "min-replicas-to-write", absl::StrCat(next.min_replicas)}, deadline).status();
}

// ---- users ----

Exposure RedisEngine::ExposureOf(const Settings& settings, const ServerVersion& server) const {
  return {options_.db_address, options_.bind, &settings.parameters, server};
}

// Returns the configured users and their problems. A user with a problem keeps its former rules.
RedisEngine::Users RedisEngine::WantedUsers(const AclUsers& former, const ServerVersion& server) const {
  const Settings settings = guard_.Active();
  const std::string& path = settings.users_file;
  Users out;
  if (path.empty()) {
    out.wanted = ClientUsers({}, IgnoresProtectedMode(ExposureOf(settings, server)));
    return out;
  }
  const auto keep = [&](const std::string& user, absl::string_view problem) {
    const AclRules* before = FindUser(former, user);
    out.problems.push_back(absl::StrCat(
        problem, before != nullptr ? ". The user's former rules stay in force" : ". The user cannot log in",
        " until it is corrected"));
    if (before != nullptr && FindUser(out.wanted, user) == nullptr) out.wanted.emplace_back(user, *before);
  };
  const absl::StatusOr<std::string> text = ReadUsersFile(path);
  if (!text.ok()) {
    out.problems.push_back(
        absl::StrCat("redis.users_file: ", text.status().message(),
                     former.empty() ? ". No client can log in" : ". The former users stay in force",
                     " until it is corrected"));
    out.wanted = ClientUsers(former, true);
    return out;
  }
  ParsedUsers told = ReadUsersWithPasswords(path, *text, ReadUsersFile);
  out.wanted = std::move(told.users);
  out.typed = std::move(told.typed);
  for (const auto& [user, problem] : told.problems) keep(user, problem);
  out.wanted = ClientUsers(out.wanted, true);
  return out;
}

AclUsers RedisEngine::AcceptedUsers() const {
  const auto text = ReadFile(AclPath(options_), 2 * kMaxUsersFile);
  return text.ok() ? ReadAcl(*text) : AclUsers{};
}

// The users for the ACL file that the server starts with: only rules that a server accepted before, or
// Mainstay's defaults, because one bad rule in that file makes the server exit. New rules are sent to the
// running server, which validates each user separately.
AclUsers RedisEngine::ProvenUsers() const {
  const AclUsers accepted = AcceptedUsers();
  const AclUsers wanted = WantedUsers(accepted, server_version_).wanted;
  if (guard_.Active().users_file.empty()) return wanted;  // only Mainstay's own users
  AclUsers out;
  for (const auto& [name, rules] : wanted)
    if (const AclRules* proven = FindUser(accepted, name); proven != nullptr) out.emplace_back(name, *proven);
  return ClientUsers(out, true);
}

// Deletes removed users, which closes their connections, and resets changed users to their new rules, which
// keeps their connections open.
absl::Status RedisEngine::ApplyUsers(MonoTime deadline) {
  if (running_.major == 0) MAINSTAY_RETURN_IF_ERROR(FetchInfo(deadline, "server").status());
  const AclUsers accepted = AcceptedUsers();
  Users users = WantedUsers(accepted, running_);
  // A restarted agent does not know which users the server has, so it sends all of them again.
  const AclUsers before = users_.value_or(AclUsers{});
  AclUsers next;
  for (const auto& [name, rules] : users.wanted) {
    if (const AclRules* was = FindUser(before, name);
        was != nullptr && *was == rules && user_drift_.changed().count(name) == 0) {
      next.emplace_back(name, rules);
      continue;
    }
    Command set = {"ACL", "SETUSER", name, "reset"};
    set.insert(set.end(), rules.begin(), rules.end());
    const absl::Status told = Ask(set, deadline).status();
    if (told.ok()) {
      user_drift_.OnSet(name);
      next.emplace_back(name, rules);
      continue;
    }
    if (RedisCode(told).empty()) return told;
    // A refused ACL SETUSER changes nothing: the server still has the former rules.
    const AclRules* former = FindUser(accepted, name);
    const auto& [where, typed] = users.typed[name];
    users.problems.push_back(
        absl::StrCat(where, ": user '", name, "' ", WhyRefused(told.message(), typed), ". ",
                     former != nullptr ? "The user's former rules stay in force" : "The user cannot log in",
                     " until it is corrected"));
    if (former != nullptr) next.emplace_back(name, *former);
  }
  for (const auto& [name, rules] : users_.has_value() ? before : accepted)
    if (FindUser(next, name) == nullptr && name != "default")
      MAINSTAY_RETURN_IF_ERROR(Ask({"ACL", "DELUSER", name}, deadline).status());
  users_ = next;
  const Settings active = guard_.Active();
  const Exposure exposure = ExposureOf(active, running_);
  std::string alone = WhyUnreachable(next, exposure),
              exposed = WhyExposed(next, !active.users_file.empty(), exposure);
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    user_problems_ = std::move(users.problems);
    alone_ = std::move(alone);
    exposed_ = std::move(exposed);
  }
  return next == accepted && next == before ? absl::OkStatus() : WriteUsers(next);
}

// ---- reload and status ----

absl::Status RedisEngine::ReviewSettings(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(TrySettings(deadline));
  // Before and after, to tell the changes of others from these.
  MAINSTAY_RETURN_IF_ERROR(CompareParameters({}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ApplySettings(deadline));
  MAINSTAY_RETURN_IF_ERROR(CompareParameters({}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ApplyUsers(deadline));
  MAINSTAY_RETURN_IF_ERROR(UpdateSyncRule(deadline));
  next_upkeep_ = MonoTime();
  reviewed_ = true;
  for (const std::string& problem : Problems()) Log(LogLevel::kError, "redis", problem);
  return absl::OkStatus();
}

// Applies the configuration if that is still due: after the agent adopted a running server, or after a start
// without the settings that were not validated yet.
void RedisEngine::KeepSettings(MonoTime deadline) {
  if (reviewed_ || BootClock().Now() < next_review_) return;
  next_review_ = BootClock().Now() + seconds(10);
  if (const absl::Status reviewed = ReviewSettings(deadline); !reviewed.ok())
    Log(LogLevel::kWarn, "redis", "the configuration could not be applied to the server",
        {{"error", reviewed}});
}

std::vector<std::string> RedisEngine::Refused() const {
  std::vector<std::string> out = guard_.Problems();
  const std::lock_guard<std::mutex> guard(mutex_);
  out.insert(out.end(), user_problems_.begin(), user_problems_.end());
  return out;
}

std::vector<std::string> RedisEngine::Problems() const {
  std::vector<std::string> out = Refused();
  const std::vector<std::string> harmful = guard_.Harmful();
  out.insert(out.end(), harmful.begin(), harmful.end());
  const bool others = !Alone();
  const std::lock_guard<std::mutex> guard(mutex_);
  if (others && !alone_.empty()) out.push_back(alone_);
  if (!exposed_.empty()) out.push_back(exposed_);
  return out;
}

absl::Status RedisEngine::Reload(MonoTime deadline) {
  BeginOperation();
  guard_.Take();
  reviewed_ = false;
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return TrySettings(deadline);
  if (const absl::Status answers = CheckAnswers(deadline); !answers.ok())
    return absl::UnavailableError(absl::StrCat(answers.message(), ". The settings take effect when it does"));
  MAINSTAY_RETURN_IF_ERROR(ReviewSettings(deadline));
  const std::vector<std::string> problems = Refused();
  if (problems.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(absl::StrJoin(problems, "; "), ". All others are in force"));
}

}  // namespace mainstay::engine::redis
