// Reads and writes the documents stored beside a cluster's lock: its plans and its shared settings. Accesses
// are rare, so each one opens the store again.
//
//   lock "file:/run/pg"                 ->  directory /run/pg/plan
//   lock "configmap:db/pg-mainstay"     ->  ConfigMap db/pg-mainstay-plan, key `state`
//
// Calls block until `deadline` at most; run them on a worker. Errors: kFailedPrecondition (this coordinator
// cannot reach the lock), kUnavailable (the store does not answer), kDataLoss (damaged), kAborted (another
// coordinator wrote the document).
#ifndef MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_
#define MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::kube {
class Client;
}

namespace mainstay::agent {

// Where a cluster's lock is, according to its agents, and the client that can reach it.
struct LockPlace {
  std::string where;             // LockStatus.where
  kube::Client* kube = nullptr;  // null: no Kubernetes is configured
  std::string cluster;           // the cluster's name; "": not known
  std::string data;              // the database's system id; "": not known
};
struct LockDocument {
  std::string text;
  std::string version;  // "" : there is none yet
};

absl::StatusOr<LockDocument> ReadLockDocument(const LockPlace& lock, const std::string& name,
                                              MonoTime deadline);
// Compare-and-swap on `note.version`. Returns the new version.
absl::StatusOr<std::string> WriteLockDocument(const LockPlace& lock, const std::string& name,
                                              const LockDocument& note, MonoTime deadline);
// The document's location for messages: "configmap:db/pg-mainstay-plan".
std::string LockDocumentPlace(const LockPlace& lock, const std::string& name);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_LOCK_DOCUMENT_H_
