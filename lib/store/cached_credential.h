// Caches a temporary credential: fetches it on first use and renews it well before it expires. If the renewal
// fails, the old one is used until it expires.
//
//   MAINSTAY_ASSIGN_OR_RETURN(Token token, token_.Get([&](Duration* valid) { return Fetch(valid); }));
#ifndef MAINSTAY_LIB_STORE_CACHED_CREDENTIAL_H_
#define MAINSTAY_LIB_STORE_CACHED_CREDENTIAL_H_

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::store {

template <class T>
class CachedCredential {
 public:
  // *valid: for how long from now on.
  using Fetch = std::function<absl::StatusOr<T>(Duration* valid)>;

  absl::StatusOr<T> Get(const Fetch& fetch) {
    const MonoTime now = BootClock().Now();
    if (now < renew_) return value_;
    Duration valid{};
    absl::StatusOr<T> fetched = fetch(&valid);
    if (!fetched.ok()) {
      if (now >= end_) return fetched;
      renew_ = std::min(end_, now + std::chrono::seconds(30));
      return value_;
    }
    value_ = *std::move(fetched);
    // Keep a margin: a request signed now may reach the storage later.
    end_ = now + valid - std::min<Duration>(valid / 10, std::chrono::minutes(1));
    renew_ = now + valid - std::min<Duration>(valid / 4, std::chrono::minutes(10));
    return value_;
  }
  void Forget() { renew_ = end_ = MonoTime(); }

 private:
  T value_{};
  MonoTime renew_, end_;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_CACHED_CREDENTIAL_H_
