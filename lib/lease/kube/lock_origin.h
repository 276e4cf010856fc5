// Tells a lock from a copy of it. A tool that restores a namespace copies the lock with the addresses of the
// original's members, so a copy's record must never be acted on. Each write therefore notes where it was made
// (namespace, name and the object's uid, which no copy shares):
//
//   mainstay.io/home             NAMESPACE/NAME
//   mainstay.io/stamp            WRITE@UID: the value of mainstay.io/write at that write, and the uid
//   mainstay.io/backups          names the cluster's backup storage
//   mainstay.io/copy-of          the original's home, once a copy was rewritten; an administrator may remove it
//   mainstay.io/copy-of-backups  the original's mainstay.io/backups
//
// Thread-safe.
#ifndef MAINSTAY_LIB_LEASE_KUBE_LOCK_ORIGIN_H_
#define MAINSTAY_LIB_LEASE_KUBE_LOCK_ORIGIN_H_

#include <functional>
#include <mutex>
#include <string>

#include "lib/base/json.h"

namespace mainstay::lease {

inline constexpr char kCopyOfAnnotation[] = "mainstay.io/copy-of";

// The values of the annotations above.
struct Origin {
  std::string home;
  std::string backups;
  std::string copy_of;  // "": the cluster is no copy
  std::string copy_of_backups;
  friend bool operator==(const Origin&, const Origin&) = default;
};

class LockOrigin {
 public:
  // `changed` is called, on any thread, when Current() or Recorded() may have another value.
  LockOrigin(std::string home, std::function<void()> changed);

  // What this member's volume remembers, before the lock is first used. It reveals a copy that was made of
  // the volumes alone, and outlives a deleted lock.
  void Remember(const Origin& saved);
  void SetBackups(std::string backups);
  Origin Current() const;
  // Whether a lock was seen that says what Current() says. Only then may the volume forget its former home.
  bool Recorded() const;

  // For the store. Takes note of the object; if it is a copy, returns the sentence that says so, else "".
  std::string See(const Json& object);
  // For the store, as the last change before each write.
  void Stamp(Json* object);

 private:
  const std::function<void()> changed_;
  mutable std::mutex mutex_;
  Origin origin_;
  bool unwritten_ = false;  // the lock does not say yet that this is a copy
  bool seen_own_ = false;
};

}  // namespace mainstay::lease

#endif  // MAINSTAY_LIB_LEASE_KUBE_LOCK_ORIGIN_H_
