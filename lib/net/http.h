// Parses HTTP/1.1 responses incrementally, without I/O.
//
//   ResponseDecoder decoder(kMaxBodyBytes);
//   while (!decoder.done()) { MAINSTAY_RETURN_IF_ERROR(decoder.Feed(bytes from the connection)); }
//
// When to use it: inside clients (lib/net/http_client.h, lib/kube); apart so that tests and fuzzers reach it.
// Boost.Beast parses. Bounds: header <= 16 KiB, body <= what the constructor says.
// Errors: InvalidArgument (not HTTP), ResourceExhausted (too long), Unavailable (the peer closed too early).
#ifndef MAINSTAY_LIB_NET_HTTP_H_
#define MAINSTAY_LIB_NET_HTTP_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::net {

inline constexpr size_t kMaxHeaderBytes = 16 * 1024;
inline constexpr size_t kMaxBodyBytes = 2 * 1024 * 1024;

// One answer.
class ResponseDecoder {
 public:
  // A body over `max_body` is ResourceExhausted. With `stream` the body may be endless (a watch): drain
  // body() after each Feed; `max_body` then bounds only what is left there.
  explicit ResponseDecoder(size_t max_body, bool stream = false);
  ~ResponseDecoder();
  ResponseDecoder(ResponseDecoder&&) noexcept;
  ResponseDecoder& operator=(ResponseDecoder&&) noexcept;

  // For a response to HEAD, which may have a Content-Length but no body. Call before the first Feed.
  void ExpectNoBody();
  absl::Status Feed(absl::string_view bytes);
  // The peer closed the connection. Ok only where that is how the body ends.
  absl::Status End();

  bool begun() const;  // a byte of the answer has come
  bool header_done() const;
  bool done() const;
  bool keep_alive() const;  // with done(): the connection is good for another request
  int code() const;
  std::string* body();
  std::string Header(absl::string_view name) const;  // "" when it is not there
  // Retry-After in whole seconds (the form that API servers send), at most an hour.
  std::optional<Duration> retry_after() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Percent-encoded for a segment of a path or a value of a query (RFC 3986: everything but unreserved).
std::string PercentEncode(absl::string_view text);

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_HTTP_H_
