#include "lib/store/api_client.h"

#include <stdlib.h>

#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/wall_clock.h"

namespace mainstay::store {
namespace {

constexpr int kMaxCorrections = 3;

bool IsTransient(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

}  // namespace

bool IsRetryable(int code, const StorageError& error) {
  static const std::set<std::string> kErrors = {
      "RequestTimeout", "BadDigest",   "ConditionalRequestConflict", "OperationAborted",       "SlowDown",
      "IncompleteBody", "Md5Mismatch", "ThrottlingException",        "KMS.ThrottlingException"};
  // Gateways have their own 5xx, such as Cloudflare's 520 to 524.
  return code / 100 == 5 || code == 408 || code == 429 || kErrors.count(error.code) != 0;
}

struct ApiClient::Tries {
  Backoff backoff{std::chrono::milliseconds(200), std::chrono::seconds(20)};
  int clock = 0, credentials = 0;       // corrections
  std::string used;                     // the credentials of the last try
  std::optional<absl::Status> refused;  // why they were refused; the same ones are not sent again
  absl::Status last;                    // why the try before failed
};

ApiClient::ApiClient(std::unique_ptr<StorageApi> api)
    : api_(std::move(api)),
      http_({.url = api_->place().server,
             .context = api_->place().route.context,
             .proxy = api_->place().route.proxy}) {}

void ApiClient::Interrupt() {
  api_->Interrupt();
  http_.Interrupt();
  const std::lock_guard<std::mutex> lock(mutex_);
  interrupted_ = true;
  interrupted_cv_.notify_all();
}

bool ApiClient::Pause(Duration length, MonoTime deadline) {
  const MonoTime end = BootClock().Now() + length;
  std::unique_lock<std::mutex> lock(mutex_);
  while (!interrupted_ && BootClock().Now() < end && end < deadline)
    interrupted_cv_.wait_for(lock, std::min<Duration>(end - BootClock().Now(), std::chrono::seconds(1)));
  return !interrupted_ && end < deadline;
}

bool ApiClient::CorrectClockOrCredentials(const net::HttpAnswer& answer, const StorageError& error,
                                          Tries* tries) {
  if (answer.code != 403 && answer.code != 400 && answer.code != 401) return false;
  // A response to HEAD has no error code, so only a large offset counts as clock skew there: the storage
  // tolerates a minute, and refuses 15.
  const std::optional<int64_t> theirs = ParseHttpDate(answer.header("Date"));
  const int64_t offset = theirs ? *theirs - UnixMillis() : clock_offset_ms_;
  if (std::abs(offset - clock_offset_ms_) > 60'000 && tries->clock++ < kMaxCorrections &&
      (error.code == "RequestTimeTooSkewed" || std::abs(offset - clock_offset_ms_) > 600'000)) {
    clock_offset_ms_ = offset;
    return true;
  }
  if (tries->credentials++ >= kMaxCorrections) return false;
  api_->Refused();
  return true;
}

absl::Status ApiClient::Explain(const net::HttpAnswer& answer, const StorageError& error,
                                const std::string& what) const {
  std::string text = absl::StrCat(what, " in ", api_->place().url, " at ", api_->place().server.Authority(),
                                  ": ", answer.code, error.code.empty() ? "" : " ", error.code,
                                  error.message.empty() ? "" : ": ", error.message);
  if (error.code == "NoSuchBucket")
    return absl::FailedPreconditionError(absl::StrCat(text, "; make the bucket, or correct its name"));
  if (error.code == "ContainerNotFound")
    return absl::FailedPreconditionError(absl::StrCat(text, "; make the container, or correct its name"));
  if (answer.code == 404) return absl::NotFoundError(text);
  if (const std::string advice = api_->Advice(answer, error); !advice.empty())
    return absl::FailedPreconditionError(absl::StrCat(text, "; ", advice));
  if (answer.code == 401 || answer.code == 403) {
    return absl::PermissionDeniedError(
        absl::StrCat(text, "; check that ", api_->Credentials(), " may read, write, list and delete there"));
  }
  if (IsRetryable(answer.code, error)) return absl::UnavailableError(text);
  return absl::FailedPreconditionError(text);
}

absl::StatusOr<net::HttpAnswer> ApiClient::Run(const Make& make, const Expected& expected, MonoTime deadline,
                                               const Sink& sink) {
  Tries tries;
  for (;;) {
    const bool last_moment = BootClock().Now() + std::chrono::seconds(2) > deadline;
    ApiRequest request = make();
    const std::string what =
        absl::StrCat(request.http.method, " ", request.http.target.substr(0, request.http.target.find('?')));
    const absl::StatusOr<std::string> signed_by =
        api_->Sign(&request, UnixMillis() + clock_offset_ms_, deadline);
    if (tries.refused && signed_by.ok() && *signed_by == tries.used) return *tries.refused;
    tries.refused.reset();
    const absl::StatusOr<net::HttpAnswer> answer =
        signed_by.ok() ? http_.Send(request.http, deadline, sink) : signed_by.status();
    absl::Status problem;
    Duration pause = tries.backoff.NextJitteredDelay();
    if (answer.ok()) {
      if (answer->code / 100 == 2 || (expected && expected(*answer))) return answer;
      const StorageError error = ParseError(answer->body);
      problem = Explain(*answer, error, what);
      const int clocks = tries.clock;
      if (!IsTransient(problem) && CorrectClockOrCredentials(*answer, error, &tries)) {
        tries.used = *signed_by;
        if (tries.clock == clocks) tries.refused = problem;
        continue;
      }
      int64_t seconds = 0;
      if (absl::SimpleAtoi(answer->header("Retry-After"), &seconds) && seconds > 0)
        pause = std::max<Duration>(pause, std::chrono::seconds(std::min<int64_t>(seconds, 60)));
    } else {
      problem = absl::Status(answer.status().code(), absl::StrCat(what, " in ", api_->place().url, ": ",
                                                                  std::string(answer.status().message())));
    }
    // A try just before the deadline has no chance, and must not hide what the storage said.
    if (absl::IsDeadlineExceeded(problem) && last_moment && !tries.last.ok()) return tries.last;
    if (!IsTransient(problem) || !Pause(pause, deadline)) return problem;
    tries.last = problem;
  }
}

}  // namespace mainstay::store
