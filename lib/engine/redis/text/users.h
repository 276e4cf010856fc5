// Users of a Redis server: lines `user NAME RULE...` as in an ACL file, those of the clients and Mainstay's own.
//
// A file is never refused as a whole: what is wrong costs the one user whom the line is about. No message
// holds a password.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_USERS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_USERS_H_

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/text/traits.h"

namespace mainstay::engine::redis {

using AclRules = std::vector<std::string>;
using AclUsers = std::vector<std::pair<std::string, AclRules>>;
inline constexpr size_t kMaxUsersFile = 256 * 1024;  // bytes; the same for a file of passwords

struct UserProblem {
  std::string user;  // as far as the line tells
  int line = 0;
  std::string what;  // with the remedy
};
struct UsersFile {
  AclUsers users;                    // without those that have a problem
  std::map<std::string, int> lines;  // where each is
  std::vector<UserProblem> problems;
};
// Blank lines and # are passed over. Names of Mainstay's own are a problem.
UsersFile ReadUsers(absl::string_view text);
// The same, but the first problem is an error: "line 3: ...".
absl::StatusOr<AclUsers> ParseUsers(absl::string_view text);

// A rule of Mainstay's own is `passwords=/PATH`: each line of that file is a password that lets in. The files
// that the users name; and a user's rules, or all users, with the passwords in the rules' place, as `read`
// gives the files' texts.
using ReadText = std::function<absl::StatusOr<std::string>(const std::string& path)>;
std::vector<std::string> PasswordFiles(const AclUsers& users);
absl::StatusOr<AclRules> WithPasswords(const std::string& user, const AclRules& rules, const ReadText& read);
absl::StatusOr<AclUsers> WithPasswords(AclUsers users, const ReadText& read);
// A whole file with the passwords of others.
struct ParsedUsers {
  AclUsers users;  // without those that have a problem
  // By name: where the line is ("/s/users line 3"), and its rules as they are typed.
  std::map<std::string, std::pair<std::string, AclRules>> typed;
  std::vector<std::pair<std::string, std::string>> problems;  // user, sentence
};
ParsedUsers ReadAllOf(const std::string& path, absl::string_view text, const ReadText& read);
// What the configuration's users are: those of the file, and the default user (off when the file has others
// only; without a file everything but administration).
AclUsers ClientUsers(const AclUsers& from_file, bool have_file);
// Why the servers of members on other machines cannot copy this one: it listens here only, or its user default
// has no password, and then Redis answers this machine alone (protected-mode). "" : they can, or `address`,
// host:port, is of this machine.
struct Exposure {
  absl::string_view address, bind;
  const std::map<std::string, std::string>* parameters = nullptr;
  ServerVersion server = {};
};
std::string WhyAlone(const AclUsers& clients, const Exposure& exposure);
// Whether the server lets every machine in as the user default, if that has no password, though nobody asked
// for that (HasProtectedMode). Then only a file makes it a user.
bool LetsAllIn(const Exposure& exposure);
std::string WhyExposed(const AclUsers& clients, bool have_file,
                       const Exposure& exposure);  // what to do then; "": nothing
const AclRules* FindUser(const AclUsers& users, absl::string_view name);

// A server runs the transactions of its append-only file as the user default, and drops without an error to
// anybody what that user may not do (until Redis 8.6 and Valkey 9.2): with `default off` all transactions, and
// what scripts wrote. So default may do everything until the file is loaded; nobody but the agent reaches data
// before. Who may log in stays as it is. ReadAcl() leaves the addition out.
AclUsers WhileLoading(AclUsers users);

// Mainstay's own rules.
AclRules AgentRules(const std::string& password);
AclRules PeerRules(const std::string& password);
AclRules ReplicationRules(const std::string& password);

std::string FormatAcl(const AclUsers& users);
// The clients' users of a file that FormatAcl made.
AclUsers ReadAcl(absl::string_view text);

// "has the rule '+gett' that Redis refuses (...)", of the server's answer to ACL SETUSER; `typed` : the
// line's rules. Only the number of the rule where it may be a part of a password.
std::string WhyRefused(absl::string_view answer, const AclRules& typed);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_USERS_H_
