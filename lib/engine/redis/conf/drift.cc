#include "lib/engine/redis/conf/drift.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/secrets.h"
#include "lib/base/strings.h"
#include "lib/base/write_if_changed.h"
#include "lib/engine/redis/info/names.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxDriftFile = 4 << 20;

// Parameters that change with the member's role, or that the agent mends instead of reporting them.
constexpr const char* kNotCompared[] = {"replicaof",
                                        "slaveof",
                                        "masteruser",
                                        "masterauth",
                                        "primaryuser",
                                        "primaryauth",
                                        "replica-serve-stale-data",
                                        "slave-serve-stale-data",
                                        "min-replicas-to-write",
                                        "min-slaves-to-write",
                                        "replica-announce-ip",
                                        "slave-announce-ip",
                                        "replica-announce-port",
                                        "slave-announce-port",
                                        "replica-read-only",
                                        "slave-read-only",
                                        "replica-ignore-maxmemory",
                                        "slave-ignore-maxmemory",
                                        "tls-replication",
                                        "appendonly"};

std::string ValueIn(const NamedValues& values, const std::string& name) {
  const auto it = values.find(name);
  return it == values.end() ? "" : it->second;
}

}  // namespace

NamedValues ReadConfigReply(const Reply& reply) {
  NamedValues out;
  for (size_t i = 0; i + 1 < reply.items.size(); i += 2) out[reply.items[i].text] = reply.items[i + 1].text;
  return out;
}

NamedValues ReadAclReply(const Reply& reply) {
  NamedValues out;
  for (const Reply& line : reply.items) {
    std::vector<absl::string_view> words = absl::StrSplit(line.text, ' ', absl::SkipEmpty());
    if (words.size() < 2) continue;
    // `reset` adds this default flag, so the same user has it or not after ACL LOAD.
    words.erase(std::remove(words.begin() + 2, words.end(), "sanitize-payload"), words.end());
    out[std::string(words[1])] = absl::StrJoin(words.begin() + 2, words.end(), " ");
  }
  return out;
}

ConfigDrift::ConfigDrift(std::string path) : path_(std::move(path)) {
  const auto text = ReadFile(path_, kMaxDriftFile);
  const auto json = text.ok() ? ParseJson(*text, kMaxDriftFile) : absl::StatusOr<Json>(text.status());
  if (!json.ok() || !json->is_object()) return;
  const auto run = json->find("run_id"), parameters = json->find("parameters");
  if (run == json->end() || !run->is_string() || parameters == json->end() || !parameters->is_object())
    return;
  run_id_ = run->get<std::string>();
  for (const auto& [name, value] : parameters->items())
    if (value.is_string()) expected_[name] = value.get<std::string>();
}

// Setting a parameter also changes its aliases and may change others. So all that changed together with it
// counts, but not what was changed before, unless it is an alias: that has the same values.
bool ConfigDrift::IsOwnChange(const std::string& name, const NamedValues& values) const {
  if (set_.empty()) return false;
  const auto before = changed_.find(name);
  if (before == changed_.end() || before->second != values.at(name)) return true;
  return std::any_of(set_.begin(), set_.end(), [&](const std::string& set) {
    return ValueIn(values, set) == before->second && ValueIn(expected_, set) == ValueIn(expected_, name);
  });
}

void ConfigDrift::Expect(const NamedValues& values) {
  for (const auto& [name, value] : values)
    if (ValueIn(expected_, name) != value) expected_.erase(name);
}

absl::Status ConfigDrift::Observe(const std::string& run_id, NamedValues values) {
  for (const char* name : kNotCompared) values.erase(name);
  if (std::exchange(run_id_, run_id) != run_id) expected_.clear();
  NamedValues accepted, changed;
  for (const auto& [name, value] : values) {
    const auto expected = expected_.find(name);
    if (expected != expected_.end() && expected->second == value) continue;
    (expected == expected_.end() || IsOwnChange(name, values) ? accepted : changed)[name] = value;
  }
  changed_ = std::move(changed);
  set_.clear();
  for (const auto& [name, value] : accepted) expected_[name] = value;
  if (accepted.empty() && saved_) return absl::OkStatus();
  OrderedJson json;
  json["run_id"] = run_id_;
  json["parameters"] = expected_;
  const absl::Status written = WriteIfChanged(path_, DumpJson(json) + "\n");
  saved_ = written.ok();
  return written;
}

std::string ConfigDrift::Warning() const {
  if (changed_.empty()) return "";
  const auto one = [this](std::string* out, const auto& now) {
    const auto shown = [&](const std::string& value) { return Cut(ShownValue(now.first, value), 100); };
    absl::StrAppend(out, now.first, " is '", shown(now.second), "' instead of '",
                    shown(ValueIn(expected_, now.first)), "'");
  };
  return absl::StrCat("CONFIG SET has changed this server, and the next start or failover undoes that: ",
                      Cut(absl::StrJoin(changed_, ", ", one), 600),
                      ". Write the value into redis.parameters, or set it back");
}

void UserDrift::Observe(const NamedValues& listed, const AclUsers& configured) {
  changed_.clear();
  added_.clear();
  for (const auto& [name, rules] : configured) {
    const auto now = listed.find(name);
    if (now == listed.end() || expected_.insert(*now).first->second != now->second) changed_.insert(name);
  }
  for (const auto& [name, rules] : listed)
    if (!absl::StartsWith(name, kReserved) && FindUser(configured, name) == nullptr) added_.insert(name);
}

std::vector<std::string> UserDrift::Warnings() const {
  std::vector<std::string> out;
  if (!changed_.empty())
    out.push_back(absl::StrCat("an ACL command has changed or deleted these users on this server: ",
                               Cut(absl::StrJoin(changed_, ", "), 300),
                               ". The next start or failover undoes that. Write the change into "
                               "redis.users_file, or undo it with `mainstay reload`"));
  if (!added_.empty())
    out.push_back(absl::StrCat("these users exist only on this server, until its next start: ",
                               Cut(absl::StrJoin(added_, ", "), 300),
                               ". Write them into redis.users_file, or remove them with ACL DELUSER"));
  return out;
}

}  // namespace mainstay::engine::redis
