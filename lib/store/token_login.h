// The interface for fetching a storage's bearer token: with a key, or with the pod's or machine's identity.
#ifndef MAINSTAY_LIB_STORE_TOKEN_LOGIN_H_
#define MAINSTAY_LIB_STORE_TOKEN_LOGIN_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::store {

// Files are read for each token, so they may be rotated.
// Thread rules: one thread at a time; Interrupt from any.
class TokenLogin {
 public:
  virtual ~TokenLogin() = default;
  // *valid: for how long from now on.
  virtual absl::StatusOr<std::string> Fetch(MonoTime deadline, Duration* valid) = 0;
  virtual void Interrupt() = 0;
  // Names the identity, to fit the sentence "check that ... may read, write, list and delete there".
  virtual std::string Describe() const = 0;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_TOKEN_LOGIN_H_
