#include "agent/coordinator/agent_tls.h"

#include <unistd.h>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::agent {

void AgentTls::SetCluster(const std::string& address, const std::string& cluster) {
  if (cluster.empty()) {
    cluster_of_.erase(address);
  } else {
    cluster_of_[address] = cluster;
  }
}

rpc::TlsTarget AgentTls::For(const std::string& address) {
  const auto it = cluster_of_.find(address);
  if (it == cluster_of_.end()) return {};
  std::string name = absl::StrCat("agent.", it->second, ".mainstay");
  return {FilesOf(it->second, name), std::move(name)};
}

std::string AgentTls::FolderOf(const std::string& cluster) const {
  std::string folder = absl::StrCat(options_.directory, "/", cluster);
  if (options_.directory.empty() || access((folder + "/tls.crt").c_str(), F_OK) != 0) return "";
  return folder;
}

std::string AgentTls::Missing(const std::string& address, const absl::Status& why) const {
  const auto it = cluster_of_.find(address);
  if (it == cluster_of_.end() || options_.directory.empty() || !FolderOf(it->second).empty()) return "";
  // Blame a missing certificate only for TLS errors: the coordinator's own may be valid for this cluster.
  const std::string said = absl::AsciiStrToLower(why.message());
  if (!absl::StrContains(said, "handshake") && !absl::StrContains(said, "certificate")) return "";
  const std::string& cluster = it->second;
  if (options_.ns.empty()) {
    return absl::StrCat("there is no certificate for cluster ", cluster,
                        ": put its ca.crt, tls.crt and tls.key into ", options_.directory, "/", cluster);
  }
  const auto named = options_.secrets.find(cluster);
  const std::string secret = named == options_.secrets.end() ? absl::StrCat(cluster, "-tls") : named->second;
  return absl::StrCat("there is no certificate for cluster ", cluster, ": the Secret ", secret,
                      " is missing in namespace ", options_.ns,
                      ". Make it of ca.crt, tls.crt and tls.key of the cluster's own Secret: kubectl -n ",
                      options_.ns, " create secret generic ", secret,
                      " --from-file=ca.crt --from-file=tls.crt --from-file=tls.key");
}

std::shared_ptr<rpc::TlsFiles> AgentTls::FilesOf(const std::string& cluster, const std::string& name) {
  if (const auto it = of_cluster_.find(cluster); it != of_cluster_.end()) return it->second;
  const std::string folder = FolderOf(cluster);
  if (folder.empty()) return own_;
  auto files = rpc::TlsFiles::Open({.ca = folder + "/ca.crt",
                                    .cert = folder + "/tls.crt",
                                    .key = folder + "/tls.key",
                                    .peer_name = name,
                                    .calls_only = true});
  if (files.ok()) return of_cluster_[cluster] = *std::move(files);
  if (uint64_t held = 0; limiter_.Allow(BootClock().Now(), &held)) {
    Log(LogLevel::kError, "coordinator", "a cluster's certificates are unusable; using the coordinator's own",
        {{"folder", folder}, {"error", files.status()}});
  }
  return own_;
}

}  // namespace mainstay::agent
