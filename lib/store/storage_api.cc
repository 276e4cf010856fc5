#include "lib/store/storage_api.h"

#include <time.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"

namespace mainstay::store {
namespace {

constexpr size_t kMaxCredential = 16 * 1024;  // session tokens are long

}  // namespace

bool IsCredential(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7f; });
}

absl::StatusOr<std::string> ReadIdentityToken(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadMountedFile(path, kMaxCredential);
  if (!text.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the pod's identity token cannot be read: ", text.status().message(),
        "; project a service account's token into the agent (backup.tokenAudience of the Helm chart)"));
  }
  std::string token(absl::StripAsciiWhitespace(*text));
  if (IsCredential(token)) return token;
  return absl::FailedPreconditionError(absl::StrCat(path, " has no token in it"));
}

absl::StatusOr<std::string> ReadOptionalCredential(const std::string& dir, const char* name) {
  const std::string path = absl::StrCat(dir, "/", name);
  const absl::StatusOr<std::string> text = ReadSecretFile(path, kMaxCredential);
  if (absl::IsNotFound(text.status())) return "";
  if (!text.ok()) return text.status();
  std::string out(absl::StripAsciiWhitespace(*text));
  if (!IsCredential(out))
    return absl::FailedPreconditionError(absl::StrCat(path, " has no key in it; write the key into it"));
  return out;
}

// Never returns NotFound, which callers would take for a missing object.
absl::StatusOr<std::string> ReadCredential(const std::string& dir, const char* name) {
  MAINSTAY_ASSIGN_OR_RETURN(std::string out, ReadOptionalCredential(dir, name));
  if (out.empty())
    return absl::FailedPreconditionError(
        absl::StrCat("the storage's credentials are not complete: there is no file ", dir, "/", name));
  return out;
}

absl::StatusOr<net::Url> ParseEndpoint(absl::string_view text, absl::string_view setting) {
  MAINSTAY_ASSIGN_OR_RETURN(net::Url url, net::ParseUrl(text));
  if ((url.scheme == "https" || url.scheme == "http") && !url.host.empty() && url.query.empty()) return url;
  return absl::InvalidArgumentError(
      absl::StrCat("the setting ", setting, " is not https://HOST[:PORT] (or http://)"));
}

std::string FormatHttpDate(int64_t unix_ms) {
  const time_t seconds = unix_ms / 1000;
  struct tm when {};
  gmtime_r(&seconds, &when);
  char out[40];
  const size_t size = strftime(out, sizeof out, "%a, %d %b %Y %H:%M:%S GMT", &when);
  return std::string(out, size);
}

std::optional<int64_t> ParseHttpDate(const std::string& text) {
  struct tm when {};
  const char* const end = strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &when);
  if (end == nullptr || *end != '\0') return std::nullopt;
  return static_cast<int64_t>(timegm(&when)) * 1000;
}

}  // namespace mainstay::store
