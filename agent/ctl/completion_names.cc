#include "agent/ctl/completion_names.h"

#include <map>

#include "agent/ctl/cluster.h"
#include "agent/ctl/contexts.h"
#include "agent/ctl/coordinator_verbs.h"
#include "agent/ctl/plan_verbs.h"

namespace mainstay::ctl {
namespace {

constexpr Duration kNamesPatience = std::chrono::seconds(1);

CommonFlags FromWords(const std::vector<std::string>& words) {
  CommonFlags out;
  out.timeout = kNamesPatience;
  const std::map<std::string, std::string*> texts = {
      {"--cluster", &out.cluster}, {"--config", &out.config_file}, {"--context", &out.context},
      {"--tls-dir", &out.tls_dir}, {"--tls-ca", &out.tls_ca},      {"--tls-cert", &out.tls_cert},
      {"--tls-key", &out.tls_key}, {"--tls-name", &out.tls_name}};
  for (size_t i = 0; i + 2 < words.size(); ++i) {
    const std::string& value = words[i + 1];
    if (words[i] == "--coordinator") out.coordinators.push_back(value);
    if (words[i] == "--address" || words[i] == "--agent") out.addresses.push_back(value);
    if (const auto it = texts.find(words[i]); it != texts.end()) *it->second = value;
  }
  return out;
}

std::vector<std::string> Members(const CommonFlags& common, const Program& program) {
  std::vector<std::string> out;
  Cluster cluster;
  if (!Coordinators(common, program).empty()) {
    auto asked = AskCoordinator(common, program);
    if (!asked.ok()) return out;
    cluster = *std::move(asked);
  } else {
    const Seeds seeds = FindSeeds(common, program);
    if (!seeds.problem.empty()) return out;
    cluster = Discover(seeds.addresses, false, kNamesPatience / 2, seeds.tls);
  }
  for (const auto& [name, known] : cluster.members) out.push_back(name);
  return out;
}

}  // namespace

std::vector<std::string> FindNames(const std::string& kind, const std::vector<std::string>& words,
                                   const Program& program) {
  if (kind == "context") {
    std::vector<std::string> out;
    const auto contexts = ReadContexts(ContextsFile(program));
    if (!contexts.ok()) return out;
    for (const auto& [name, context] : contexts->all) out.push_back(name);
    return out;
  }
  CommonFlags common = FromWords(words);
  if (!ApplyContext(&common, program).ok()) return {};
  if (kind == "member") return Members(common, program);
  if (kind == "cluster") return ClusterNames(common, program);
  if (kind == "plan") return PlanNames(common, program);
  return {};
}

}  // namespace mainstay::ctl
