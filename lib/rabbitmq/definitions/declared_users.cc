#include "lib/rabbitmq/definitions/declared_users.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/password.h"

namespace mainstay::rabbitmq {
namespace {

// Keeps the existing hash if it matches the password: a new one has another salt and would look like drift.
void SetPassword(const std::string& password, const Json* there, Json* user) {
  const bool same = there != nullptr && IsPassword(password, TextOf(*there, "password_hash"),
                                                   TextOf(*there, "hashing_algorithm"));
  (*user)["password_hash"] = same ? TextOf(*there, "password_hash") : HashPassword(password);
  (*user)["hashing_algorithm"] = same ? TextOf(*there, "hashing_algorithm") : kPasswordHashing;
}

class Resolver {
 public:
  Resolver(const Topology& topology, const Json& actual, const ReadSecret& read)
      : topology_(topology), read_(read) {
    out_.definitions = topology.definitions;
    if (const auto users = actual.find("users"); users != actual.end())
      for (const Json& user : *users) there_[TextOf(user, "name")] = &user;
  }

  WantedDefinitions Resolve() {
    for (const DeclaredUser& user : topology_.users) {
      const absl::Status status = Add(user);
      if (status.ok()) continue;
      out_.problems.push_back(
          {absl::StrCat("user ", Cut(user.name, 120)), std::string(status.message()), /*repairable=*/false});
    }
    for (const char* key : {"permissions", "topic_permissions"}) Spread(key);
    return std::move(out_);
  }

 private:
  const Json* There(const std::string& name) const {
    const auto at = there_.find(name);
    return at == there_.end() ? nullptr : at->second;
  }

  absl::StatusOr<std::string> Line(const std::string& path) const {
    MAINSTAY_ASSIGN_OR_RETURN(std::string text, read_(path));
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
    if (text.empty()) return absl::InvalidArgumentError(absl::StrCat(path, " is empty"));
    return text;
  }

  absl::StatusOr<std::string> InForce(const DeclaredUser& user) const {
    if (user.rotation.empty()) return user.name;
    MAINSTAY_ASSIGN_OR_RETURN(std::string name, Line(user.username_file));
    if (std::find(user.rotation.begin(), user.rotation.end(), name) != user.rotation.end()) return name;
    return absl::InvalidArgumentError(
        absl::StrCat(user.username_file, " names ", Cut(name, 120),
                     ", who is not in its rotation: ", absl::StrJoin(user.rotation, ", ")));
  }

  absl::Status Add(const DeclaredUser& user) {
    // Every existing user of the account keeps its permissions, even while a file is unreadable.
    std::vector<std::string>& names = names_[user.name];
    for (const std::string& name : user.rotation)
      if (There(name) != nullptr) names.push_back(name);
    MAINSTAY_ASSIGN_OR_RETURN(const std::string name, InForce(user));
    const Json* there = There(name);
    Json object = user.fields;
    object["name"] = name;
    if (!user.password_file.empty()) {
      MAINSTAY_ASSIGN_OR_RETURN(const std::string password, Line(user.password_file));
      SetPassword(password, there, &object);
    } else if (there == nullptr) {
      object["password_hash"] = "";  // logs in by its certificate, or not at all
    }
    if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(name);
    for (const std::string& other : user.rotation)
      if (other != name && There(other) != nullptr) out_.former.push_back({other, user.name, name});
    out_.definitions["users"].push_back(std::move(object));
    return absl::OkStatus();
  }

  // Gives each of an account's users the account's permissions.
  void Spread(const char* key) {
    Json all = Json::array();
    for (const Json& rights : out_.definitions[key]) {
      const auto account = names_.find(TextOf(rights, "user"));
      if (account == names_.end()) {
        all.push_back(rights);
        continue;
      }
      for (const std::string& name : account->second) {
        all.push_back(rights);
        all.back()["user"] = name;
      }
    }
    out_.definitions[key] = std::move(all);
  }

  const Topology& topology_;
  const ReadSecret& read_;
  std::map<std::string, const Json*> there_;
  std::map<std::string, std::vector<std::string>> names_;  // account -> its users
  WantedDefinitions out_;
};

}  // namespace

WantedDefinitions ResolveUsers(const Topology& topology, const Json& actual, const ReadSecret& read) {
  return Resolver(topology, actual, read).Resolve();
}

}  // namespace mainstay::rabbitmq
