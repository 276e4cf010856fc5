#include "lib/engine/redis/conf/site_users.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/site_text.h"

namespace mainstay::engine::redis {

AclRules ShownRules(const Shown& shown) {
  const std::string text =
      absl::StrCat("cluster=", shown.cluster_id, " min=", shown.min_replicas, " replid=", shown.replid,
                   " forks=", FormatForks(shown.forks), " ", SiteText(shown.site));
  return {"off", absl::StrCat("~", absl::StrReplaceAll(text, {{" ", ","}}))};
}

std::optional<Shown> ReadShown(const NamedValues& users) {
  const auto user = users.find(kShownUser);
  if (user == users.end()) return std::nullopt;
  for (absl::string_view rule : absl::StrSplit(user->second, ' ')) {
    if (!absl::ConsumePrefix(&rule, "~")) continue;
    const std::string text = absl::StrReplaceAll(rule, {{",", " "}});
    std::map<std::string, std::string> fields = SiteFields(text);
    Shown out{.cluster_id = fields["cluster"],
              .site = ParseSiteText(text).value_or(election::Site{}),
              .replid = fields["replid"],
              .forks = ParseForks(fields["forks"])};
    if (absl::SimpleAtoi(fields["min"], &out.min_replicas)) return out;
  }
  return std::nullopt;
}

AclRules SiteRules(const std::string& hash, bool holder) {
  AclRules out = {"on", absl::StrCat("#", hash), "resetchannels", "-@all", "+ping", "+info", "+acl|list"};
  if (holder) out.insert(out.end(), {"+psync", "+replconf"});
  return out;
}

AclRules ReturnRules(const std::string& hash) {
  return {"on", absl::StrCat("#", hash), "resetchannels", "-@all", "+ping", "+psync", "+replconf"};
}

AclRules SourceRules(const std::string& hash) {
  AclRules out = SiteRules(hash, true);
  out.insert(out.end(), {"+config|get", "+pubsub|numsub", "+client|pause", "+client|unpause", "+replicaof",
                         "+config|set", "+config|rewrite"});
  return out;
}

Logins ReadLogins(const NamedValues& users) {
  Logins out;
  for (const auto& [name, rules] : users) {
    if (absl::StartsWith(name, kReserved)) continue;
    Login login;
    bool on = false;
    for (const absl::string_view word : absl::StrSplit(rules, ' ', absl::SkipEmpty())) {
      const std::string rule = absl::AsciiStrToLower(word);
      if (rule == "on" || rule == "off" || rule == "reset") on = rule == "on";
      if (rule == "nopass" || rule == "resetpass" || rule == "reset")
        login = {.any_password = rule == "nopass"};
      if (rule[0] == '!') login.hashes.erase(rule.substr(1));
      if (rule[0] != '#') continue;
      login.any_password = false;
      login.hashes.insert(rule.substr(1));
    }
    if (on && (login.any_password || !login.hashes.empty())) out[name] = std::move(login);
  }
  return out;
}

LoginGaps CompareLogins(const Logins& from, const Logins& to) {
  LoginGaps out;
  for (const auto& [name, login] : from) {
    const auto other = to.find(name);
    if (other == to.end()) {
      out.missing.push_back(name);
    } else if (other->second.any_password) {
      continue;
    } else if (login.any_password) {
      out.need_password.push_back(name);
    } else if (const std::set<std::string>& valid = other->second.hashes;
               !std::includes(valid.begin(), valid.end(), login.hashes.begin(), login.hashes.end())) {
      out.other_password.push_back(name);
    }
  }
  return out;
}

}  // namespace mainstay::engine::redis
