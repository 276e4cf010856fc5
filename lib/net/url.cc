#include "lib/net/url.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::net {
namespace {

constexpr size_t kMaxUrl = 2048;

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  const char lower = absl::ascii_tolower(static_cast<unsigned char>(c));
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

absl::Status Wrong(absl::string_view url, absl::string_view why) {
  const size_t user = url.find('@');  // before it there may be a password
  const std::string shown =
      user == absl::string_view::npos ? std::string(url) : absl::StrCat("***", url.substr(user));
  return absl::InvalidArgumentError(absl::StrCat("\"", Cut(shown, 200), "\" is not a valid URL: ", why));
}

absl::StatusOr<std::string> Decode(absl::string_view text, absl::string_view url) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += text[i];
      continue;
    }
    const int high = i + 2 < text.size() ? HexDigit(text[i + 1]) : -1;
    const int low = i + 2 < text.size() ? HexDigit(text[i + 2]) : -1;
    if (high < 0 || low < 0 || high * 16 + low < ' ')
      return Wrong(url, "write a percent sign as %25, and no control characters");
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return out;
}

absl::Status ParseAuthority(absl::string_view authority, absl::string_view url, Url* out) {
  absl::string_view port;
  if (!authority.empty() && authority[0] == '[') {
    const size_t end = authority.find(']');
    if (end == absl::string_view::npos) return Wrong(url, "the address has no closing bracket");
    out->host = std::string(authority.substr(1, end - 1));
    port = authority.substr(end + 1);
    if (!port.empty() && port[0] != ':') return Wrong(url, "expected a colon and a port after the address");
  } else {
    const size_t colon = authority.find(':');
    out->host = std::string(authority.substr(0, colon));
    port = colon == absl::string_view::npos ? "" : authority.substr(colon);
  }
  const bool good = std::all_of(out->host.begin(), out->host.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_' || c == ':';
  });
  if (!good) return Wrong(url, "the host is not a valid name or address");
  if (port.empty()) return absl::OkStatus();
  uint32_t number = 0;
  if (!absl::SimpleAtoi(port.substr(1), &number) || number == 0 || number > 65535)
    return Wrong(url, "the port is not between 1 and 65535");
  out->port = static_cast<uint16_t>(number);
  return absl::OkStatus();
}

}  // namespace

std::string Url::Authority() const {
  const bool v6 = host.find(':') != std::string::npos;
  const std::string name = v6 ? absl::StrCat("[", host, "]") : host;
  return port == 0 ? name : absl::StrCat(name, ":", port);
}

absl::StatusOr<Url> ParseUrl(absl::string_view text) {
  if (text.size() > kMaxUrl) return Wrong(text, "it is longer than 2048 bytes");
  for (const char c : text)
    if (c <= ' ' || c > '~')  // bytes from 0x80 on are below a blank on amd64 and above '~' on arm64
      return Wrong(text, "it has blanks, control characters or others than ASCII; write a blank as %20");
  const size_t colon = text.find("://");
  if (colon == absl::string_view::npos || colon == 0)
    return Wrong(text, "it must begin with a scheme, such as s3://bucket/path or file:///path");
  Url out;
  out.scheme = absl::AsciiStrToLower(text.substr(0, colon));
  absl::string_view rest = text.substr(colon + 3);
  if (rest.find('#') != absl::string_view::npos) return Wrong(text, "it has a fragment (#)");
  const size_t question = rest.find('?');
  const absl::string_view query = question == absl::string_view::npos ? "" : rest.substr(question + 1);
  rest = rest.substr(0, question);
  const size_t slash = rest.find('/');
  const absl::string_view authority = rest.substr(0, slash);
  if (authority.find('@') != absl::string_view::npos)
    return absl::InvalidArgumentError("a URL has a user or a password in it; put credentials into files");
  MAINSTAY_RETURN_IF_ERROR(ParseAuthority(authority, text, &out));
  if (slash != absl::string_view::npos) {
    MAINSTAY_ASSIGN_OR_RETURN(out.path, Decode(rest.substr(slash), text));
  }
  for (const absl::string_view pair : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const size_t equals = pair.find('=');
    if (equals == absl::string_view::npos || equals == 0)
      return Wrong(text, "its query is not name=value&...");
    MAINSTAY_ASSIGN_OR_RETURN(std::string value, Decode(pair.substr(equals + 1), text));
    if (!out.query.emplace(std::string(pair.substr(0, equals)), std::move(value)).second)
      return Wrong(text, absl::StrCat(pair.substr(0, equals), " is given twice"));
  }
  return out;
}

}  // namespace mainstay::net
