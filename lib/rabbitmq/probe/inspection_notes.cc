#include "lib/rabbitmq/probe/inspection_notes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace mainstay::rabbitmq {
namespace {

constexpr size_t kMostNames = 8;

std::string VhostsDown(const std::vector<std::string>& vhosts) {
  std::vector<std::string> quoted;
  quoted.reserve(vhosts.size());
  for (const std::string& vhost : vhosts) quoted.push_back(absl::StrCat("'", vhost, "'"));
  return vhosts.size() == 1 ? absl::StrCat("the virtual host ", quoted[0], " is down on this node")
                            : absl::StrCat("the virtual hosts ", Names(quoted), " are down on this node");
}

void NoteVhosts(const Inspection& found, std::vector<std::string>* out) {
  if (!found.vhosts_down.empty())
    out->push_back(absl::StrCat(
        VhostsDown(found.vhosts_down),
        ", so clients are refused there. The broker's log says why, often a file below msg_stores/vhosts "
        "that it cannot read. Fix that, then run `rabbitmqctl restart_vhost -p '",
        found.vhosts_down[0], "'` on this member"));
  std::vector<std::string> full;
  for (const auto& [vhost, limit] : found.vhosts_full)
    full.push_back(absl::StrCat("'", vhost, "' (", limit, ")"));
  if (!full.empty())
    out->push_back(absl::StrCat(
        "new clients are refused because max-connections is reached in the virtual host ", Names(full),
        "; close connections, or raise the limit with `rabbitmqctl set_vhost_limits`"));
}

void NoteListeners(const Inspection& found, std::vector<std::string>* out) {
  std::vector<std::string> suspended;
  for (const Inspection::Listener& l : found.listeners) {
    if (l.suspended) {
      suspended.push_back(absl::StrCat(l.port));
    } else if (l.limit && l.connections >= *l.limit) {
      out->push_back(absl::StrCat("port ", l.port, " has reached its limit of ", *l.limit,
                                  " connections, so new clients wait or are refused; close connections, or "
                                  "raise the limit (for AMQP: connection_max, ranch_connection_max)"));
    }
  }
  if (!suspended.empty())
    out->push_back(absl::StrCat("no client can connect to port ", Names(suspended),
                                " because listening is suspended; run `rabbitmqctl resume_listeners` on "
                                "this member"));
}

void NoteErlangPorts(const Inspection& found, std::vector<std::string>* out) {
  if (found.port_limit == 0 || found.ports < found.port_limit - found.port_limit / 5) return;
  out->push_back(
      absl::StrCat("the broker uses ", found.ports, " of Erlang's ", found.port_limit,
                   " ports, and refuses clients when none is left; close leaked connections, or set "
                   "a higher ERL_MAX_PORTS in the shim's environment and restart the shim"));
}

// `plugins` and all that they depend on.
std::set<std::string> WithDependencies(const Inspection& found, std::vector<std::string> plugins) {
  std::set<std::string> out;
  while (!plugins.empty()) {
    const std::string name = std::move(plugins.back());
    plugins.pop_back();
    const auto runs = found.applications.find(name);
    if (out.insert(name).second && runs != found.applications.end())
      plugins.insert(plugins.end(), runs->second.begin(), runs->second.end());
  }
  return out;
}

void NotePlugins(const Inspection& found, const std::vector<std::string>& plugins,
                 std::vector<std::string>* out) {
  const std::set<std::string> wanted = WithDependencies(found, plugins);
  std::set<std::string> needed;  // dependencies go with the plugin that needs them, and are not named
  for (const auto& [name, needs] : found.applications) needed.insert(needs.begin(), needs.end());
  std::vector<std::string> extra, missing;
  for (const auto& [name, needs] : found.applications)
    if (!needs.empty() && wanted.count(name) == 0 && needed.count(name) == 0) extra.push_back(name);
  for (const std::string& name : plugins)
    if (found.applications.count(name) == 0) missing.push_back(name);
  if (!extra.empty())
    out->push_back(absl::StrCat("the plugin ", Names(extra),
                                " runs, but will be gone after the next start; add it to rabbitmq.plugins "
                                "and restart the agent, or run `rabbitmq-plugins disable` for it"));
  if (!missing.empty())
    out->push_back(absl::StrCat("the plugin ", Names(missing),
                                " does not run, but the next start enables it; run `rabbitmq-plugins "
                                "enable` for it, or remove it from rabbitmq.plugins and restart the agent"));
}

void NoteLimit(const char* setting, const Inspection::Limit& limit, std::vector<std::string>* out) {
  if (limit.running == limit.configured) return;
  out->push_back(absl::StrCat(setting, " is ", limit.running, " bytes now, but was ", limit.configured,
                              " at the start, and the next start undoes the change; put the value into "
                              "rabbitmq.parameters and restart, or set it back with `rabbitmqctl set_",
                              setting, "`"));
}

}  // namespace

std::string Names(std::vector<std::string> names) {
  const size_t more = names.size() > kMostNames ? names.size() - kMostNames : 0;
  names.resize(names.size() - more);
  std::string out = absl::StrJoin(names, ", ");
  if (more > 0) absl::StrAppend(&out, " and ", more, " more");
  return out;
}

std::vector<std::string> InspectionNotes(const Inspection& found, const std::vector<std::string>& plugins) {
  std::vector<std::string> out;
  NoteVhosts(found, &out);
  NoteListeners(found, &out);
  NoteErlangPorts(found, &out);
  NotePlugins(found, plugins, &out);
  NoteLimit("vm_memory_high_watermark", found.memory, &out);
  NoteLimit("disk_free_limit", found.disk, &out);
  return out;
}

std::string WhyVhostsKeepClientsAway(const Inspection& found, const std::string& probe_vhost) {
  std::vector<std::string> down = found.vhosts_down;
  std::erase(down, probe_vhost);
  if (down.empty() || (found.serves_other_vhosts && !found.peer_serves_all)) return "";
  return absl::StrCat("not ready: ", VhostsDown(down));
}

}  // namespace mainstay::rabbitmq
