#include "agent/ctl/links_line.h"

#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "agent/ctl/table.h"

namespace mainstay::ctl {

std::string LinksLine(const Cluster& cluster) {
  constexpr std::pair<v1::Link, const char*> kWords[] = {
      {v1::LINK_TLS, "TLS"}, {v1::LINK_PLAIN, "plain text"}, {v1::LINK_UNSPECIFIED, "unknown"}};
  std::map<v1::Link, std::vector<std::string>> replicas;
  for (const auto& [name, known] : cluster.members) {
    if ((name != cluster.leader || cluster.best->has_broker()) && !known.row.held())
      replicas[known.row.link()].push_back(name);
  }
  if (!replicas.contains(v1::LINK_TLS) && !replicas.contains(v1::LINK_PLAIN)) return "";
  std::vector<std::string> parts;
  for (const auto& [link, word] : kWords) {
    if (replicas.contains(link))
      parts.push_back(absl::StrCat(word, " to ", absl::StrJoin(replicas[link], ", ")));
  }
  return absl::StrCat("Links       ", Wrap(Printable(absl::StrJoin(parts, "; ")), 12), "\n");
}

}  // namespace mainstay::ctl
