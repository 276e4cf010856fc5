// Reads, watches and updates (by compare-and-swap) the lock's Kubernetes object, for both ConfigMap and
// Lease.
//
// It caches the object from the last response and the last watch event, so an update is a single PUT that
// preserves other writers' fields. Thread-safe; one waiter at a time.
#ifndef MAINSTAY_LIB_LEASE_KUBE_KUBE_STORE_OBJECT_H_
#define MAINSTAY_LIB_LEASE_KUBE_KUBE_STORE_OBJECT_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "lib/base/backoff.h"
#include "lib/kube/client.h"
#include "lib/lease/kube/kube_store.h"
#include "lib/lease/kube/lock_origin.h"
#include "lib/lease/store.h"

namespace mainstay::lease {

// An object and its version; a null object does not exist.
struct VersionedObject {
  std::string version;
  std::shared_ptr<const Json> object;
};

// Creates the object as CREATION in kube_store.h says.
kube::Result CreateObject(kube::Client* client, const kube::Resource& what, const Json& object, bool by_name,
                          const kube::Call& call);
// Whether that failed because the object is there. Another 409 (a quota's) does not say so.
bool Exists(const kube::Error& error);

class LockObject {
 public:
  // How long an opened watch waits for the object before it counts as absent.
  static constexpr Duration kAbsentAfter = std::chrono::seconds(1);

  LockObject(kube::Client* client, kube::Resource resource, const KubeStoreOptions& options);

  // kOk with `held`, kNotFound, kUnknown. A consistent read.
  StoreAnswer Get(MonoTime deadline, VersionedObject* held);
  // Returns kOk, kConflict or kUnknown.
  StoreAnswer Post(Json object, MonoTime deadline, VersionedObject* held);
  // `change` edits a copy of the object at `if_version`, which is then put in its place. `change` may refuse:
  // then its answer is the answer. kOk, kConflict, kNotFound, kUnknown.
  using Change = std::function<StoreAnswer(Json* object)>;
  StoreAnswer Put(const std::string& if_version, const Change& change, MonoTime deadline,
                  VersionedObject* held);

  // True: the version differs from `seen`, and `held` is what the watch said (no object: it is gone). False:
  // deadline, or Interrupt.
  bool Await(const std::string& seen, MonoTime deadline, VersionedObject* held);
  void Interrupt();

  // kUnreadable, with the reason, if `held` is a copy of another cluster's lock; else nullopt.
  std::optional<StoreAnswer> RefuseCopy(const VersionedObject& held);

  const kube::Resource& resource() const { return resource_; }
  kube::Call CallUntil(MonoTime deadline) const { return {deadline, kube::Priority::kLease}; }

 private:
  VersionedObject Cached(const std::string& version);
  void Keep(const VersionedObject& held);
  StoreAnswer AfterConflict(const std::string& if_version, const std::string& said, MonoTime deadline);
  bool TakeInterrupt();
  void OpenWatch(MonoTime deadline);
  void WatchStep(MonoTime deadline);
  void TakeEvent(const kube::WatchEvent& event);
  void DropWatch(const std::string& why);
  void Rest(MonoTime until);

  kube::Client* const client_;
  const kube::Resource resource_;
  const std::shared_ptr<LockOrigin> origin_;  // may be null
  const bool create_by_name_;

  std::mutex mutex_;  // guards the fields below, except the waiter's
  std::condition_variable wake_;
  VersionedObject answered_;  // by the last answer
  VersionedObject watched_;   // by the last event of the watch
  bool interrupted_ = false;
  std::shared_ptr<kube::Watch> watch_;

  // Used only by the thread in Await().
  std::mutex waiter_;
  enum class Presence : uint8_t { kNothing, kPresent, kAbsent } presence_ = Presence::kNothing;
  MonoTime opened_at_;
  MonoTime next_open_;
  Backoff backoff_{std::chrono::milliseconds(250), std::chrono::seconds(4)};
};

// A failed call as an answer: 409 and 404 where they are certain, kUnknown for the rest.
StoreAnswer ToAnswer(const kube::Error& error);

}  // namespace mainstay::lease

#endif  // MAINSTAY_LIB_LEASE_KUBE_KUBE_STORE_OBJECT_H_
