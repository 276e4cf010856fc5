// Texts beside a cluster's lock: its plans, the settings that its members share. Opened for each access,
// which are few.
//
//   lock "file:/run/pg"                 ->  directory /run/pg/plan
//   lock "configmap:db/pg-mainstay"     ->  ConfigMap db/pg-mainstay-plan, key `state`
//
// Blocks until `deadline` at most (a worker's job). Errors: kFailedPrecondition (a lock
// that this coordinator cannot reach), kUnavailable (the store does not answer), kDataLoss (damaged),
// kAborted (another coordinator wrote it).
#ifndef MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_
#define MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::kube {
class Client;
}

namespace mainstay::agent {

// A cluster's lock as its agents tell it, and who reaches it.
struct LockPlace {
  std::string where;             // LockStatus.where
  kube::Client* kube = nullptr;  // null: no Kubernetes is configured
  std::string cluster;           // its name, and the identity of its data; "" : not known
  std::string data;
};
struct LockDocument {
  std::string text;
  std::string version;  // "" : there is none yet
};

absl::StatusOr<LockDocument> ReadLockDocument(const LockPlace& lock, const std::string& name,
                                              MonoTime deadline);
// The new version. Only if it is still `note.version`.
absl::StatusOr<std::string> WriteLockDocument(const LockPlace& lock, const std::string& name,
                                              const LockDocument& note, MonoTime deadline);
// What people are told of the place: "configmap:db/pg-mainstay-plan".
std::string LockDocumentPlace(const LockPlace& lock, const std::string& name);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_
