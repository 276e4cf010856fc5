// Tells in a warning of `mainstay status` where the setting that it is about was made.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_SETTING_ORIGIN_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_SETTING_ORIGIN_H_

#include <map>
#include <string>

namespace mainstay::agent {

// Prefixes `problem` with the file and line of the setting whose name it begins with.
inline std::string WithSettingOrigin(const std::string& problem,
                                     const std::map<std::string, std::string>& origins) {
  const auto at = origins.find(problem.substr(0, problem.find_first_of(" :")));
  return at == origins.end() ? problem : at->second + ": " + problem;
}

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_SETTING_ORIGIN_H_
