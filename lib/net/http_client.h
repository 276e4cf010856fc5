// An HTTP/1.1 client for one server: TLS or plain, keep-alive, bodies of any size from memory or from a file
// and into a sink, so that memory does not grow with them.
//
//   HttpClient client({.url = url, .context = context});
//   HttpRequest request{.method = "PUT", .target = "/bucket/name", .body = Content::OfFile(fd, size)};
//   MAINSTAY_ASSIGN_OR_RETURN(HttpAnswer answer, client.Send(request, now + 60s));
//
// Any HTTP status is a result, not an error. The only retry is one on a kept-alive connection that the server
// had closed. Redirects are not followed.
//
// Errors: Unavailable (refused, closed, reset; also during the handshake), DeadlineExceeded (the deadline, or
// nothing moved for `stall_timeout`), FailedPrecondition (the server's certificate, a proxy that refuses),
// Cancelled (Interrupt), InvalidArgument (not HTTP, or an unencoded target), and what the sink or the file
// says.
// Thread rules: one thread at a time; Interrupt from any.
#ifndef MAINSTAY_LIB_NET_HTTP_CLIENT_H_
#define MAINSTAY_LIB_NET_HTTP_CLIENT_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/net/http.h"
#include "lib/net/stream.h"
#include "lib/net/url.h"

namespace mainstay::net {

// A request body that can be read repeatedly. Does not own its text or file.
class Content {
 public:
  Content() = default;
  static Content OfText(absl::string_view text) { return Content(text, -1, text.size()); }
  // The first `size` bytes of an open file; its position is left alone.
  static Content OfFile(int fd, uint64_t size) { return Content("", fd, size); }
  uint64_t size() const { return size_; }
  // At most `most` bytes from `offset` on into `out`. DataLoss when the file became shorter.
  absl::Status Read(uint64_t offset, size_t most, std::string* out) const;

 private:
  Content(absl::string_view text, int fd, uint64_t size) : text_(text), fd_(fd), size_(size) {}
  absl::string_view text_;
  int fd_ = -1;
  uint64_t size_ = 0;
};

using Headers = std::vector<std::pair<std::string, std::string>>;
struct HttpRequest {
  std::string method = "GET";
  std::string target = "/";  // path and query, encoded
  Headers headers;           // without Host, Content-Length and User-Agent
  Content body;
  int stream_code = 200;  // only a response with this status streams to the sink
  // Without a sink: a longer body is truncated to this size and the rest is not waited for.
  std::optional<size_t> truncate_at;
};
struct HttpAnswer {
  int code = 0;
  std::string body;  // what did not go to the sink; at most truncate_at, or else kMaxBodyBytes
  bool truncated = false;
  std::function<std::string(absl::string_view)> header;  // "" when it is not there
};
// Pieces of a body as they come; an error ends the request with it.
using Sink = std::function<absl::Status(absl::string_view)>;

class HttpClient {
 public:
  struct Options {
    Url url;                           // https or http; of its path nothing is used
    std::shared_ptr<SSL_CTX> context;  // needed for https
    std::optional<Url> proxy;          // with its port; every connection is then a tunnel (CONNECT)
    Duration connect_timeout = std::chrono::seconds(5);
    Duration stall_timeout = std::chrono::seconds(30);
  };
  explicit HttpClient(Options options) : options_(std::move(options)) {}

  // `sink`: where the body of an answer of request.stream_code goes.
  absl::StatusOr<HttpAnswer> Send(const HttpRequest& request, MonoTime deadline, const Sink& sink = nullptr);
  // Makes the running call and all later calls return Cancelled.
  void Interrupt();
  bool interrupted() const { return interrupted_; }

 private:
  struct Exchange;
  absl::Status Open(MonoTime deadline, bool* reused);
  absl::Status OpenTunnel(const Url& proxy, uint16_t port, MonoTime deadline);
  absl::Status Write(const HttpRequest& request, MonoTime deadline, IoStatus* io);
  absl::Status Read(const HttpRequest& request, MonoTime deadline, const Sink& sink, Exchange* x);
  absl::Status Explain(const IoStatus& io) const;
  MonoTime Until(MonoTime deadline) const;

  const Options options_;
  std::atomic<bool> interrupted_{false};
  Stream stream_;
  bool open_ = false;  // good for another request
  MonoTime idle_since_;
};

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_HTTP_CLIENT_H_
