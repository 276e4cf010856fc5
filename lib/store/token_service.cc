#include "lib/store/token_service.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/store/storage_api.h"
#include "lib/store/storage_xml.h"

namespace mainstay::store {
namespace {

constexpr size_t kMaxAnswer = 64 * 1024;
constexpr size_t kMaxToken = 16 * 1024;
constexpr size_t kMaxServices = 4;
constexpr Duration kPatience = std::chrono::seconds(20);

// Why a service refuses, in its words: {"error": "invalid_grant", "error_description": "..."}, or XML.
std::string Reason(const std::string& body) {
  std::string out;
  if (const absl::StatusOr<Json> json = ParseJson(body, kMaxAnswer); json.ok() && json->is_object()) {
    const JsonView view(&*json, "answer");
    for (const char* key : {"error", "error_description", "message"}) {
      const absl::StatusOr<std::string> text = view.StringOr(key, kMaxAnswer, "");
      if (text.ok() && !text->empty()) absl::StrAppend(&out, out.empty() ? "" : ": ", *text);
    }
  } else {
    const StorageError error = ParseError(body);
    out = absl::StrCat(error.code, error.message.empty() ? "" : ": ", error.message);
  }
  for (char& c : out)
    if (absl::ascii_iscntrl(static_cast<unsigned char>(c))) c = ' ';
  return Cut(out, 300);
}

bool IsRetryableRefusal(const net::HttpAnswer& answer) {
  if (answer.code / 100 == 5 || answer.code == 429 || answer.code == 408) return true;
  const std::string code = ParseError(answer.body).code;  // Amazon's STS sends these as 400
  return code == "IDPCommunicationError" || code == "RequestLimitExceeded" ||
         absl::StartsWith(code, "Throttling");
}

}  // namespace

TokenService::TokenService(const net::Url& url, const Route& route)
    : url_(url), http_({.url = url, .context = route.context, .proxy = route.proxy}) {}

absl::StatusOr<std::string> TokenService::Ask(const Question& question, MonoTime deadline) {
  net::HttpRequest request;
  request.method = question.method;
  request.target = question.target.empty() ? url_.path : question.target;
  if (request.target.empty()) request.target = "/";
  request.headers = question.headers;
  request.body = net::Content::OfText(question.body);
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                            http_.Send(request, std::min(deadline, BootClock().Now() + kPatience)));
  const std::optional<int64_t> theirs = ParseHttpDate(answer.header("Date"));
  clock_offset_ms_ = theirs ? *theirs - UnixMillis() : 0;
  if (answer.code == 200) return answer.body;
  const std::string text = absl::StrCat("the credentials service at ", url_.Authority(), " answers ",
                                        answer.code, ": ", Reason(answer.body));
  if (IsRetryableRefusal(answer)) return absl::UnavailableError(text);
  return absl::FailedPreconditionError(text);
}

absl::StatusOr<TokenService*> TokenServices::At(const std::string& url, absl::string_view setting) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (interrupted_) return absl::CancelledError("interrupted");
  if (const auto found = services_.find(url); found != services_.end()) return found->second.get();
  MAINSTAY_ASSIGN_OR_RETURN(const net::Url parsed, ParseEndpoint(url, setting));
  if (services_.size() >= kMaxServices) services_.clear();
  return services_.emplace(url, std::make_unique<TokenService>(parsed, route_)).first->second.get();
}

void TokenServices::Interrupt() {
  const std::lock_guard<std::mutex> lock(mutex_);
  interrupted_ = true;
  for (const auto& [url, service] : services_) service->Interrupt();
}

TokenService::Question Form(const std::vector<std::pair<std::string, std::string>>& fields) {
  TokenService::Question out;
  out.method = "POST";
  out.headers = {{"Content-Type", "application/x-www-form-urlencoded"}};
  for (const auto& [name, value] : fields)
    absl::StrAppend(&out.body, out.body.empty() ? "" : "&", name, "=", net::PercentEncode(value));
  return out;
}

absl::StatusOr<std::string> ParseToken(absl::string_view text, Duration* valid) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxAnswer));
  const JsonView view(&json, "the token");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string token, view.String("access_token", kMaxToken));
  if (!IsCredential(token)) return view.Wrong("access_token", "a text without blanks");
  int64_t seconds = 0;
  const absl::StatusOr<std::string> written = view.String("expires_in", 20);
  if (!written.ok() || !absl::SimpleAtoi(*written, &seconds)) {
    MAINSTAY_ASSIGN_OR_RETURN(seconds, view.IntOr("expires_in", 0, 366 * 86400, 300));
  }
  *valid = std::chrono::seconds(std::clamp<int64_t>(seconds, 0, 366 * 86400));
  return token;
}

}  // namespace mainstay::store
