#include "lib/store/s3_sign.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"

namespace mainstay::store {
namespace {

// "20261224T001500Z" from "2026-12-24T00:15:00Z".
std::string AmzDate(int64_t unix_ms) {
  std::string out;
  for (const char c : FormatUtcSeconds(unix_ms))
    if (c != '-' && c != ':') out += c;
  return out;
}

// "b=2&a" -> "a=&b=2"
std::string SortedQuery(absl::string_view query) {
  std::vector<std::pair<std::string, std::string>> fields;
  for (const absl::string_view field : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    std::pair<std::string, std::string> pair = absl::StrSplit(field, absl::MaxSplits('=', 1));
    fields.push_back(std::move(pair));
  }
  std::sort(fields.begin(), fields.end());
  return absl::StrJoin(fields, "&", absl::PairFormatter("="));
}

}  // namespace

std::string Sha256(absl::string_view data) {
  unsigned char out[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(data.data(), data.size(), out, &size, EVP_sha256(), nullptr);
  return std::string(reinterpret_cast<const char*>(out), size);
}

std::string HmacSha256(const std::string& key, absl::string_view text) {
  unsigned char out[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), out, &size);
  return std::string(reinterpret_cast<const char*>(out), size);
}

void SignS3(const S3Keys& keys, const std::string& region, const std::string& host, int64_t unix_ms,
            const std::string& payload, net::HttpRequest* request) {
  const std::string time = AmzDate(unix_ms);
  const std::string day = time.substr(0, 8);
  request->headers.emplace_back("x-amz-date", time);
  request->headers.emplace_back("x-amz-content-sha256", payload);
  if (!keys.session_token.empty()) request->headers.emplace_back("x-amz-security-token", keys.session_token);
  std::map<std::string, std::string> headers = {{"host", host}};
  for (const auto& [name, value] : request->headers)
    headers[absl::AsciiStrToLower(name)] = std::string(absl::StripAsciiWhitespace(value));
  std::string lines, names;
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&lines, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  const size_t question = request->target.find('?');
  const std::string path = request->target.substr(0, question);
  const std::string query =
      question == std::string::npos ? "" : SortedQuery(request->target.substr(question + 1));
  const std::string canonical =
      absl::StrCat(request->method, "\n", path, "\n", query, "\n", lines, "\n", names, "\n", payload);
  const std::string scope = absl::StrCat(day, "/", region, "/s3/aws4_request");
  const std::string text =
      absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", Hex(Sha256(canonical)));
  const std::string key =
      HmacSha256(HmacSha256(HmacSha256(HmacSha256(absl::StrCat("AWS4", keys.secret), day), region), "s3"),
                 "aws4_request");
  request->headers.emplace_back(
      "Authorization", absl::StrCat("AWS4-HMAC-SHA256 Credential=", keys.id, "/", scope,
                                    ",SignedHeaders=", names, ",Signature=", Hex(HmacSha256(key, text))));
}

}  // namespace mainstay::store
