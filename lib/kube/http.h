// HTTP/1.1 for the Kubernetes API, without sockets: formats requests and splits watch streams into lines.
// lib/net/http.h decodes the responses.
//
// Internal to lib/kube; separate so that tests and fuzzers can reach it. Bounds: a line of a watch <=
// kMaxWatchLineBytes. Errors: ResourceExhausted (too long).
#ifndef MAINSTAY_LIB_KUBE_HTTP_H_
#define MAINSTAY_LIB_KUBE_HTTP_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/net/http.h"

namespace mainstay::kube {

using net::kMaxBodyBytes;
using net::kMaxHeaderBytes;
using net::PercentEncode;
using net::ResponseDecoder;
inline constexpr size_t kMaxWatchLineBytes = 2 * 1024 * 1024;

// Cuts the body of a watch into lines.
class LineSplitter {
 public:
  explicit LineSplitter(size_t max_line = kMaxWatchLineBytes) : max_line_(max_line) {}
  // ResourceExhausted when a line is longer than the limit; nothing may be fed after that.
  absl::Status Feed(absl::string_view bytes);
  // The next whole line without its end; nothing: more bytes are needed. Empty lines are left out.
  std::optional<std::string> Next();
  bool partial() const { return begin_ < buffer_.size(); }  // an incomplete line is buffered

 private:
  const size_t max_line_;
  std::string buffer_;
  size_t begin_ = 0;
  size_t scanned_ = 0;
};

struct HttpRequest {
  const char* method = "GET";
  std::string target;  // path and query, encoded
  std::string body;
  std::string content_type;  // of the body
};
// The request as it goes over the wire. `token`: "" for none.
std::string FormatRequest(const HttpRequest& request, const std::string& host_header,
                          const std::string& user_agent, const std::string& token);

}  // namespace mainstay::kube

#endif  // MAINSTAY_LIB_KUBE_HTTP_H_
