// Sends one request to an object storage: signs it, retries transient failures, corrects for clock skew, and
// turns errors into a status with advice. Only for remote_store.cc and the like.
#ifndef MAINSTAY_LIB_STORE_API_CLIENT_H_
#define MAINSTAY_LIB_STORE_API_CLIENT_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/backoff.h"
#include "lib/net/http_client.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {

using net::Content;
using net::Sink;

// Whether the same request may succeed later, after an answer of this HTTP code and error.
bool IsRetryable(int code, const StorageError& error);

class ApiClient {
 public:
  explicit ApiClient(std::unique_ptr<StorageApi> api);

  // Rebuilds the request for each try, so that a GET can resume where it stopped.
  using Make = std::function<ApiRequest()>;
  using Expected = std::function<bool(const net::HttpAnswer&)>;
  // An answer of 2xx, or one that is `expected`; everything else is an error.
  absl::StatusOr<net::HttpAnswer> Run(const Make& make, const Expected& expected, MonoTime deadline,
                                      const Sink& sink = nullptr);
  void Interrupt();
  StorageApi& api() { return *api_; }
  const StorageApi& api() const { return *api_; }

 private:
  struct Tries;
  // Corrects the clock offset or refreshes the credentials after a refusal. True: retry at once.
  bool CorrectClockOrCredentials(const net::HttpAnswer& answer, const StorageError& error, Tries* tries);
  absl::Status Explain(const net::HttpAnswer& answer, const StorageError& error,
                       const std::string& what) const;
  // False: interrupted, or the deadline comes first.
  bool Pause(Duration length, MonoTime deadline);

  const std::unique_ptr<StorageApi> api_;
  net::HttpClient http_;
  int64_t clock_offset_ms_ = 0;  // the storage's clock minus ours
  std::mutex mutex_;
  std::condition_variable interrupted_cv_;
  bool interrupted_ = false;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_API_CLIENT_H_
