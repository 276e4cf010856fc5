#include "lib/rabbitmq/conf/conf.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"

namespace mainstay::rabbitmq {
namespace {

constexpr size_t kLongestValue = 4096;
constexpr char kOwnDiskLimit[] = "# disk_free_limit is configured, not derived from the volume.\n";
constexpr char kTlsOffered[] = "# Further listeners.";
constexpr char kTlsRequired[] = "# TLS is required.";

struct ReservedSetting {
  const char* name;  // also reserves "name.*"
  const char* why;
};
constexpr ReservedSetting kReservedSettings[] = {
    {"listeners.tcp", "it follows from rabbitmq.bind and rabbitmq.port"},
    {"prometheus.tcp", "it follows from rabbitmq.prometheus_port, which the agent relays"},
    {"log.console", "the agent reads the log there"},
    {"log.file", "a log file would fill the data's disk; the agent writes the log to its standard output"},
    {"log.exchange", "log lines may name users; the agent writes the log to its standard output"},
    {"cluster_formation", "peer discovery can create a second cluster"},
    {"cluster_name", "it follows from cluster"},
    {"mnesia_table_loading_retry_limit",
     "a node that gives up waiting for its peers would only be restarted"},
};
// Exceptions to the reserved settings.
constexpr const char* kFree[] = {"log.console.level", "cluster_formation.target_cluster_size_hint"};

bool Under(absl::string_view name, absl::string_view parent) {
  return name == parent || (absl::StartsWith(name, parent) && name[parent.size()] == '.');
}

bool IsAtomText(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_islower(static_cast<unsigned char>(c)) ||
           absl::ascii_isdigit(static_cast<unsigned char>(c)) || c == '_';
  });
}

}  // namespace

ConfProblem CheckParameter(absl::string_view name, absl::string_view value) {
  const bool spelt = !name.empty() && name.size() <= 256 && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isgraph(static_cast<unsigned char>(c)) && c != '=' && c != '#';
  });
  if (!spelt) return {"is not a valid rabbitmq.conf key", "write it as vm_memory_high_watermark.relative"};
  if (value.size() > kLongestValue || std::any_of(value.begin(), value.end(), [](char c) {
        return absl::ascii_iscntrl(static_cast<unsigned char>(c));
      }))
    return {"is not a single-line value", "give at most 4096 characters without line breaks"};
  if (name == "cluster_partition_handling" && value == "autoheal")
    return {"discards the writes on the losing side of a partition",
            "leave it out (pause_minority), or see RabbitMQ's guide on partitions"};
  const bool free = std::any_of(std::begin(kFree), std::end(kFree), [&](const char* f) { return name == f; });
  for (const ReservedSetting& kept : kReservedSettings) {
    if (!free && Under(name, kept.name))
      return {absl::StrCat("is managed by Mainstay: ", kept.why), "leave it out"};
  }
  return {};
}

ConfProblem CheckPlugin(absl::string_view name) {
  if (!IsAtomText(name)) return {"is not a valid plugin name", "write it as rabbitmq_management"};
  if (absl::StartsWith(name, "rabbitmq_peer_discovery_"))
    return {"forms clusters by itself, and can create a second one",
            "leave it out: Mainstay forms the cluster"};
  return {};
}

bool IsNodeName(absl::string_view name) {
  const size_t at = name.find('@');
  if (name.size() > 255 || at == 0 || at == absl::string_view::npos || at + 1 == name.size()) return false;
  return std::count(name.begin(), name.end(), '@') == 1 && std::all_of(name.begin(), name.end(), [](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("@-_.", c);
         });
}

namespace {

using Lines = std::map<std::string, std::string>;

void AddFormation(const StartPlan& plan, const std::string& node, Lines* lines) {
  (*lines)["cluster_formation.peer_discovery_backend"] = "classic_config";
  // A node that lists only itself neither searches nor waits for peers.
  const std::vector<std::string> nodes = plan.join.empty() ? std::vector{node} : plan.join;
  // Retry practically forever: a node that gives up discovery forms its own cluster.
  if (!plan.join.empty()) (*lines)["cluster_formation.discovery_retry_limit"] = "1000000";
  for (size_t i = 0; i < nodes.size(); ++i)
    (*lines)[absl::StrCat("cluster_formation.classic_config.nodes.", i + 1)] = nodes[i];
}

// The free space below which the disk alarm blocks publishers. RabbitMQ's default of 50 MB is practically a
// full disk; 2 GB, or a fifth of a volume under 10 GB, leaves time to act.
std::string DiskFreeLimit(uint64_t volume_bytes) {
  constexpr uint64_t kMb = 1'000'000, kMost = 2000, kLeast = 50;
  if (volume_bytes == 0 || volume_bytes / 5 >= kMost * kMb) return "2GB";
  return absl::StrCat(std::max(kLeast, volume_bytes / 5 / kMb), "MB");
}

std::string Render(const Lines& lines) {
  std::string out;
  for (const auto& [name, value] : lines) absl::StrAppend(&out, name, " = ", value, "\n");
  return out;
}

// Reads what Render wrote.
Lines SettingsIn(absl::string_view conf) {
  Lines out;
  for (const absl::string_view line : absl::StrSplit(conf, '\n')) {
    std::pair<std::string, std::string> setting = absl::StrSplit(line, absl::MaxSplits(" = ", 1));
    if (absl::StartsWith(line, "# proto_dist inet6")) out.emplace("rabbitmq.ipv6", "");
    if (line == kTlsRequired) out.emplace("tls.required", "");
    if (line == kTlsRequired || line == kTlsOffered) break;
    if (line.empty() || line[0] == '#') continue;
    const bool formation =
        Under(setting.first, "cluster_formation") && !CheckParameter(setting.first, "").what.empty();
    if (!formation) out.insert(std::move(setting));
  }
  return out;
}

}  // namespace

std::string BuildConf(const ConfInput& input, const StartPlan& plan) {
  Lines lines = {
      // As in RabbitMQ's cluster operator: the minority pauses, so no confirmed message is discarded.
      {"cluster_partition_handling", "pause_minority"},
      // RabbitMQ's default puts the leader on the node that the client is connected to.
      {"queue_leader_locator", "balanced"},
      {"disk_free_limit.absolute", DiskFreeLimit(input.volume_bytes)},
  };
  const bool disk = std::any_of(input.parameters.begin(), input.parameters.end(),
                                [](const auto& p) { return absl::StartsWith(p.first, "disk_free_limit."); });
  if (disk) lines.erase("disk_free_limit.absolute");
  for (const auto& [name, value] : input.parameters) lines[name] = value;
  if (input.port == 0) {
    lines["listeners.tcp"] = "none";
  } else {
    lines["listeners.tcp.1"] = absl::StrCat(input.bind, ":", input.port);
  }
  if (!input.access_log.empty()) lines.emplace("management.http_log_dir", input.access_log);
  lines["cluster_name"] = input.cluster;
  lines["prometheus.tcp.ip"] = "127.0.0.1";
  lines["prometheus.tcp.port"] = absl::StrCat(input.prometheus_port);
  lines["log.console"] = "true";
  lines["log.console.formatter"] = "json";
  lines["log.file"] = "false";
  lines["mnesia_table_loading_retry_limit"] = "1000000";
  AddFormation(plan, input.node, &lines);
  std::string tls = ClientTlsConf(input.tls, input.parameters, input.plugins);
  if (!tls.empty() || input.tls.required)
    tls = absl::StrCat(input.tls.required ? kTlsRequired : kTlsOffered, "\n", tls);
  return DistributionLine(input.distribution) +
         "# Written by Mainstay before each start: edit the agent's configuration instead.\n" +
         std::string(disk ? kOwnDiskLimit : "") + Render(lines) + tls;
}

std::string FormationConf(const StartPlan& plan, const std::string& node) {
  Lines lines;
  AddFormation(plan, node, &lines);
  return Render(lines);
}

std::vector<std::string> ChangedSettings(absl::string_view started_with, const ConfInput& next) {
  const Lines before = SettingsIn(started_with), after = SettingsIn(BuildConf(next, {}));
  std::set<std::string> names;
  for (const auto& [name, value] : before)
    if (const auto now = after.find(name); now == after.end() || now->second != value) names.insert(name);
  for (const auto& [name, value] : after)
    if (before.count(name) == 0) names.insert(name);
  // The default follows from the size of the volume, which on some file systems changes all the time.
  const std::string disk = "disk_free_limit.absolute";
  if (next.parameters.count(disk) == 0 && !absl::StrContains(started_with, kOwnDiskLimit)) names.erase(disk);
  if (const auto loaded = before.find("load_definitions");
      loaded != before.end() && loaded->second == next.definitions_without_vhost)
    names.erase(loaded->first);
  return {names.begin(), names.end()};
}

std::vector<std::string> AllPlugins(const std::vector<std::string>& plugins) {
  std::vector<std::string> all = {"rabbitmq_prometheus"};
  for (const std::string& p : plugins) {
    if (std::find(all.begin(), all.end(), p) == all.end()) all.push_back(p);
  }
  return all;
}

std::string BuildPlugins(const std::vector<std::string>& plugins) {
  return absl::StrCat("[", absl::StrJoin(AllPlugins(plugins), ","), "].\n");
}

std::string ConfPath(const std::string& data_dir) { return data_dir + ".conf"; }
std::string PluginsPath(const std::string& data_dir) { return data_dir + ".plugins"; }
std::string AccessLogPath(const std::string& data_dir) { return data_dir + ".access"; }
std::string CookiePath(const std::string& data_dir) { return DirName(data_dir) + "/.erlang.cookie"; }

}  // namespace mainstay::rabbitmq
