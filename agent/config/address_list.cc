#include "agent/config/address_list.h"

#include <arpa/inet.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace mainstay::agent {
namespace {

bool IsIp(const std::string& text, int family) {
  unsigned char bytes[sizeof(in6_addr)];
  return inet_pton(family, text.substr(0, text.find('%')).c_str(), bytes) == 1;
}

std::string Unmarked(const std::string& host) { return std::string(absl::StripPrefix(host, "-")); }

// Redis does not start if it binds an address twice. A wildcard (`any`) covers its whole address family, so
// drop the other addresses of that family.
void DropCovered(std::vector<std::string>* hosts, std::initializer_list<const char*> any, int family) {
  const auto is_any = [&](const std::string& host) {
    return std::find(any.begin(), any.end(), Unmarked(host)) != any.end();
  };
  const auto first = std::find_if(hosts->begin(), hosts->end(), is_any);
  if (first == hosts->end()) return;
  const std::string kept = *first;
  hosts->erase(std::remove_if(hosts->begin(), hosts->end(),
                              [&](const std::string& host) {
                                return host != kept && (is_any(host) || IsIp(Unmarked(host), family));
                              }),
               hosts->end());
}

}  // namespace

std::vector<std::string> SplitAddresses(const std::string& text) {
  std::vector<std::string> out;
  for (absl::string_view word : absl::StrSplit(text, absl::ByAnyChar(", \t"), absl::SkipEmpty())) {
    if (word.size() > 1 && word.front() == '"' && word.back() == '"') word = word.substr(1, word.size() - 2);
    if (word.size() > 1 && word.front() == '[' && word.back() == ']') word = word.substr(1, word.size() - 2);
    if (std::find(out.begin(), out.end(), word) == out.end()) out.emplace_back(word);
  }
  return out;
}

std::string CheckListenHost(const std::string& host, bool redis) {
  const std::string bare = redis ? Unmarked(host) : host;
  if (bare == "*" || (redis && bare == "::*") || IsIpAddress(bare)) return "";
  const size_t colon = bare.rfind(':');
  if (colon != std::string::npos && colon + 1 < bare.size() &&
      std::all_of(bare.begin() + static_cast<std::ptrdiff_t>(colon) + 1, bare.end(), absl::ascii_isdigit))
    return "has a port";
  const bool name = std::all_of(bare.begin(), bare.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
  });
  return name && std::any_of(bare.begin(), bare.end(), absl::ascii_isalpha) ? "" : "is not an address";
}

bool IsIpAddress(const std::string& text) { return IsIp(text, AF_INET) || IsIp(text, AF_INET6); }

std::string RabbitmqAddress(const std::string& text) {
  const std::vector<std::string> hosts = SplitAddresses(text);
  return hosts.size() == 1 ? hosts[0] : text;
}

std::string PostgresqlAddresses(const std::string& text) { return absl::StrJoin(SplitAddresses(text), ","); }

std::string RedisAddresses(const std::string& text) {
  std::vector<std::string> hosts = SplitAddresses(text);
  DropCovered(&hosts, {"*", "0.0.0.0"}, AF_INET);
  DropCovered(&hosts, {"::*", "::"}, AF_INET6);
  return absl::StrJoin(hosts, " ");
}

}  // namespace mainstay::agent
