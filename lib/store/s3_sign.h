// Signature V4 of a request to an S3 storage, without a clock, a file or a socket.
//
// Checked with the examples of Amazon's documentation (test/unit/store) and by the servers of test/store.
#ifndef MAINSTAY_LIB_STORE_S3_SIGN_H_
#define MAINSTAY_LIB_STORE_S3_SIGN_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/net/http_client.h"

namespace mainstay::store {

inline constexpr char kUnsignedPayload[] = "UNSIGNED-PAYLOAD";

struct S3Keys {
  std::string id, secret;
  std::string session_token;  // "" for permanent keys
  friend bool operator==(const S3Keys&, const S3Keys&) = default;
};

// Adds the headers x-amz-date, x-amz-content-sha256, x-amz-security-token and Authorization, which covers
// every header that is there. `payload`: the body's SHA-256 in hexadecimal, or kUnsignedPayload. The query of
// the target must be encoded already.
void SignS3(const S3Keys& keys, const std::string& region, const std::string& host, int64_t unix_ms,
            const std::string& payload, net::HttpRequest* request);

std::string Sha256(absl::string_view data);  // 32 bytes
std::string HmacSha256(const std::string& key, absl::string_view text);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_S3_SIGN_H_
