#include "lib/rabbitmq/control/parse.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::rabbitmq {

using erlang::Term;

absl::Status UnexpectedTerm(absl::string_view what, const Term& term) {
  return absl::DataLossError(absl::StrCat("unexpected answer: expected ", what, ", got ", term.ToString()));
}

absl::StatusOr<BootState> ParseBootState(const Term& term) {
  for (const BootState s : kBootStates)
    if (term.IsAtom(ToString(s))) return s;
  return UnexpectedTerm("boot state", term);
}

absl::StatusOr<bool> ParseBoolean(const Term& term) {
  if (!term.IsAtom("true") && !term.IsAtom("false")) return UnexpectedTerm("boolean", term);
  return term.IsAtom("true");
}

absl::StatusOr<std::vector<Alarm>> ParseAlarms(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("list of alarms", term);
  std::vector<Alarm> out;
  for (const Term& item : term.items()) {
    // {{resource_limit, disk, Node}, []} or {file_descriptor_limit, []}
    if (!item.IsTuple(2)) return UnexpectedTerm("alarm", item);
    const Term& what = item.items()[0];
    if (what.IsTuple(3, "resource_limit") && what.items()[1].IsAtom() && what.items()[2].IsAtom()) {
      out.push_back({what.items()[1].text(), what.items()[2].text()});
    } else if (what.IsAtom()) {
      out.push_back({what.text(), ""});
    } else {
      return UnexpectedTerm("alarm", item);
    }
  }
  return out;
}

absl::StatusOr<std::vector<std::string>> ParseNodes(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("list of nodes", term);
  std::vector<std::string> out;
  for (const Term& node : term.items()) {
    if (!node.IsAtom()) return UnexpectedTerm("node", node);
    out.push_back(node.text());
  }
  std::sort(out.begin(), out.end());
  return out;
}

absl::StatusOr<ClusterFiles> ParseClusterFiles(const Term& term) {
  if (!term.IsTuple(3)) return UnexpectedTerm("status of a cluster", term);
  ClusterFiles out;
  MAINSTAY_ASSIGN_OR_RETURN(out.all, ParseNodes(term.items()[0]));
  MAINSTAY_ASSIGN_OR_RETURN(out.disc, ParseNodes(term.items()[1]));
  MAINSTAY_ASSIGN_OR_RETURN(out.running_at_shutdown, ParseNodes(term.items()[2]));
  return out;
}

absl::StatusOr<std::vector<std::string>> ParseNodesFile(absl::string_view text) {
  const absl::Status wrong = absl::DataLossError("no list of nodes in the file nodes_running_at_shutdown");
  std::vector<std::string> out;
  text = absl::StripAsciiWhitespace(text);
  if (text.size() < 3 || text.front() != '[' || text.substr(text.size() - 2) != "].") return wrong;
  text = text.substr(1, text.size() - 3);
  while (true) {
    text = absl::StripLeadingAsciiWhitespace(text);
    if (text.empty()) break;
    const bool quoted = text.front() == '\'';
    if (quoted) text.remove_prefix(1);
    const size_t end = std::min(text.find_first_of(quoted ? "'" : ",\r\n \t"), text.size());
    if (end == 0 || (quoted && end == text.size()) ||
        text.substr(0, end).find_first_of("\\\"[{") != text.npos)
      return wrong;
    out.emplace_back(text.substr(0, end));
    text = absl::StripLeadingAsciiWhitespace(text.substr(end + (quoted ? 1 : 0)));
    if (text.empty()) break;
    if (text.front() != ',' || text.size() == 1) return wrong;
    text.remove_prefix(1);
  }
  std::sort(out.begin(), out.end());
  return out;
}

absl::StatusOr<std::vector<CriticalQueue>> ParseCritical(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("list of queues", term);
  std::vector<CriticalQueue> out;
  for (const Term& item : term.items()) {
    const Term* name = item.FindBinary("readable_name");
    if (name == nullptr) return UnexpectedTerm("queue", item);
    const auto words = [&](const char* key) {
      const Term* found = item.FindBinary(key);
      return found == nullptr ? "" : found->Words();
    };
    CriticalQueue q{.name = name->Words(), .type = words("type")};
    if (q.type != "process") q.vhost = words("virtual_host"), q.queue = words("name");
    out.push_back(std::move(q));
  }
  return out;
}

absl::Status ParseDone(const Term& term) {
  if (term.IsAtom("ok")) return absl::OkStatus();
  if (term.kind() == Term::Kind::kTuple && !term.items().empty() && term.items()[0].IsAtom("ok"))
    return absl::OkStatus();
  if (term.IsTuple(2, "error")) return absl::FailedPreconditionError(term.items()[1].ToString());
  return UnexpectedTerm("result", term);
}

}  // namespace mainstay::rabbitmq
