#include "lib/rabbitmq/conf/client_tls.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace mainstay::rabbitmq {
namespace {

using Parameters = std::map<std::string, std::string>;

constexpr char kPortTaken[] = "# Taken by another program: ";

struct PluginListener {
  const char* name;  // of its settings, and of the plugin after "rabbitmq_"
  uint16_t port, tls_port;
  bool http;  // has TLS settings of its own, where the others share ssl_options
};
constexpr PluginListener kPluginListeners[] = {
    {"management", 15672, 15671, true}, {"stream", 5552, 5551, false},    {"mqtt", 1883, 8883, false},
    {"stomp", 61613, 61614, false},     {"web_mqtt", 15675, 15676, true}, {"web_stomp", 15674, 15673, true}};

// Also as another plugin's dependency: the broker refuses settings of a plugin that does not run.
bool PluginRuns(const std::string& name, const std::vector<std::string>& plugins) {
  return absl::c_any_of(plugins, [&](absl::string_view plugin) {
    if (!absl::ConsumePrefix(&plugin, "rabbitmq_")) return false;
    absl::ConsumeSuffix(&plugin, "_examples");
    if (plugin == name || plugin == "web_" + name || plugin == name + "_management") return true;
    return name == "management" &&
           (absl::EndsWith(plugin, "_management") || plugin == "top" || plugin == "tracing");
  });
}

bool SetsAny(const Parameters& parameters, const std::string& prefix) {
  const auto first = parameters.lower_bound(prefix);
  return first != parameters.end() && absl::StartsWith(first->first, prefix);
}

bool ConfiguresPlain(const std::string& plugin, absl::string_view name) {
  return absl::ConsumePrefix(&name, plugin + ".") &&
         (name == "port" || absl::StartsWith(name, "tcp.") || absl::StartsWith(name, "listener.") ||
          absl::StartsWith(name, "listeners.tcp"));
}

class ClientTlsWriter {
 public:
  ClientTlsWriter(const ClientTls& tls, const Parameters& parameters) : tls_(tls), parameters_(parameters) {}

  void AddAmqp() {
    if (!SetsAny(parameters_, "ssl_options.certfile")) AddFiles("ssl_options.");
    if (!SetsAny(parameters_, "listeners.ssl") && IsFree(tls_.bind, tls_.port))
      Add("listeners.ssl.1", absl::StrCat(tls_.bind, ":", tls_.port));
  }

  void AddPlugin(const PluginListener& listener) {
    const std::string name = listener.name;
    const bool management = name == "management";  // listens in plain text by default only if it has no TLS
    if (tls_.required && !management)
      Add(name + (listener.http ? ".tcp.listener" : ".listeners.tcp"), "none");
    const std::string ssl = name + (listener.http ? ".ssl" : ".listeners.ssl");
    const bool own_plain =
        absl::c_any_of(parameters_, [&](const auto& p) { return ConfiguresPlain(name, p.first); });
    if (SetsAny(parameters_, ssl) && !(tls_.required && listener.http)) return;
    if ((own_plain && !tls_.required) || !IsFree("::", listener.tls_port)) return;
    Add(ssl + (listener.http ? ".port" : ".1"), absl::StrCat(listener.tls_port));
    if (listener.http && !Has(ssl + ".certfile")) AddFiles(ssl + ".");
    if (management && !tls_.required) Add("management.tcp.port", absl::StrCat(listener.port));
  }

  void AddIpv6(const PluginListener& listener) {
    const std::string name = listener.name;
    const bool has_tls = Has(name + ".ssl.port");
    if (has_tls) Add(name + ".ssl.ip", "::");
    if (Has(name + ".tcp.listener") || Has(name + ".port") || Has(name + ".listener.port")) return;
    if (name == "management" && has_tls && !Has("management.tcp.port")) return;
    Add(name + ".tcp.ip", "::");
    Add(name + ".tcp.port", absl::StrCat(listener.port));
  }

  const std::string& text() const { return text_; }

 private:
  bool Has(const std::string& name) const { return parameters_.contains(name) || added_.contains(name); }

  void Add(const std::string& name, const std::string& value) {
    if (!parameters_.contains(name) && added_.insert(name).second)
      absl::StrAppend(&text_, name, " = ", value, "\n");
  }

  void AddFiles(const std::string& prefix) {
    std::string file = tls_.key_pair;
    for (const char* name : {"certfile", "keyfile"}) {
      if (const auto own = parameters_.find(absl::StrCat("ssl_options.", name)); own != parameters_.end())
        file = own->second;
      Add(prefix + name, file);
    }
    for (const char* name : {"password", "cacertfile"}) {
      if (const auto own = parameters_.find(absl::StrCat("ssl_options.", name)); own != parameters_.end())
        Add(prefix + name, own->second);
    }
  }

  bool IsFree(const std::string& host, uint16_t port) {
    if (tls_.required || !tls_.taken || !tls_.taken(host, port)) return true;
    absl::StrAppend(&text_, kPortTaken, port, "\n");
    return false;
  }

  const ClientTls& tls_;
  const Parameters& parameters_;
  std::set<std::string> added_;
  std::string text_;
};

}  // namespace

std::string ClientTlsConf(const ClientTls& tls, const Parameters& parameters,
                          const std::vector<std::string>& plugins) {
  const bool own = SetsAny(parameters, "ssl_options") || SetsAny(parameters, "listeners.ssl");
  const bool offers = tls.port != 0 && (tls.required || (!own && !tls.key_pair.empty()));
  ClientTlsWriter writer(tls, parameters);
  if (offers) writer.AddAmqp();
  for (const PluginListener& listener : kPluginListeners) {
    if (!PluginRuns(listener.name, plugins)) continue;
    if (offers) writer.AddPlugin(listener);
    if (tls.ipv6 && listener.http) writer.AddIpv6(listener);
  }
  return writer.text();
}

std::vector<std::string> TakenTlsPorts(const std::string& conf) {
  std::vector<std::string> out;
  for (absl::string_view line : absl::StrSplit(conf, '\n')) {
    if (absl::ConsumePrefix(&line, kPortTaken)) out.emplace_back(line);
  }
  return out;
}

bool OpensPlainListener(const std::string& name, const std::string& value) {
  return value != "none" && absl::c_any_of(kPluginListeners, [&](const PluginListener& l) {
           return ConfiguresPlain(l.name, name);
         });
}

}  // namespace mainstay::rabbitmq
