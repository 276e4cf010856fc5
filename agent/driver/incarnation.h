// The incarnation id lets a restarted agent resume its primary without a failover. It identifies one run of
// the shim, and so all processes that may still write. An agent restarted beside the same shim is the same
// lock holder and adopts the running database (the engine's lock on the data directory keeps a second agent
// out). With a new shim the old database is dead,
// and a record naming the old incarnation belongs to another holder.
//
// In a pod the agent starts before its shim. It then generates the id and saves it beside the shim's socket,
// with the nonce of the first shim that connects. That directory lives as long as the pod.
//
// Thread rules: before the loop runs, then on it.
#ifndef MAINSTAY_AGENT_DRIVER_INCARNATION_H_
#define MAINSTAY_AGENT_DRIVER_INCARNATION_H_

#include <cstdint>
#include <optional>
#include <string>

namespace mainstay::agent {

class Incarnation {
 public:
  // `nonce` identifies this process; it becomes the id if no shim answers at startup.
  Incarnation(const std::string& shim_socket, std::string nonce)
      : file_(FileOf(shim_socket)), id_(std::move(nonce)) {}

  // An agent ran in this pod (or beside this socket) before.
  static bool RanBefore(const std::string& shim_socket);

  // Call once, before id(), with the nonce of the shim if one answers.
  void Begin(std::optional<uint64_t> shim_nonce);
  const std::string& id() const { return id_; }
  // Call for each shim that connects; it becomes part of this incarnation.
  void Connected(uint64_t shim_nonce);

 private:
  static std::string FileOf(const std::string& shim_socket) { return shim_socket + ".incarnation"; }
  std::string Recall(uint64_t shim_nonce) const;  // "" : not remembered

  const std::string file_;
  std::string id_;
  uint64_t known_ = 0;  // the shim nonce that needs no saving
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_INCARNATION_H_
