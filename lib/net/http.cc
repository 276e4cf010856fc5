#include "lib/net/http.h"

// The parser is taken from the headers alone. The installed library then needs no compiled bodies of Asio,
// which would replace those of a program that has its own.
#undef BOOST_ASIO_SEPARATE_COMPILATION
#undef BOOST_BEAST_SEPARATE_COMPILATION

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <boost/beast/http/parser.hpp>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace mainstay::net {
namespace {

namespace http = boost::beast::http;
using boost::system::error_code;

// A string body that its owner may drain while more arrives.
struct SinkBody {
  struct value_type {
    std::string text;
    size_t max = 0;
    bool stream = false;
  };
  class reader {
   public:
    template <bool isRequest, class Fields>
    reader(http::header<isRequest, Fields>& /*header*/, value_type& value) : value_(value) {}
    void init(const boost::optional<uint64_t>& length, error_code& ec) {
      ec = {};
      if (length && !value_.stream && *length > value_.max) ec = http::error::body_limit;
    }
    template <class Buffers>
    size_t put(const Buffers& buffers, error_code& ec) {
      ec = {};
      const size_t n = boost::asio::buffer_size(buffers);
      if (n > value_.max || value_.text.size() > value_.max - n) {
        ec = http::error::body_limit;
        return 0;
      }
      const size_t old = value_.text.size();
      value_.text.resize(old + n);
      boost::asio::buffer_copy(boost::asio::buffer(value_.text.data() + old, n), buffers);
      return n;
    }
    void finish(error_code& ec) { ec = {}; }

   private:
    value_type& value_;
  };
};

absl::Status Explain(const error_code& ec, size_t max_body) {
  if (ec == http::error::header_limit) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the answer's header is longer than ", kMaxHeaderBytes, " bytes"));
  }
  if (ec == http::error::body_limit)
    return absl::ResourceExhaustedError(
        absl::StrCat("the answer's body is longer than ", max_body, " bytes"));
  if (ec == http::error::partial_message || ec == http::error::end_of_stream)
    return absl::UnavailableError("the connection was closed in the middle of the answer");
  return absl::InvalidArgumentError(absl::StrCat("the answer is not HTTP: ", ec.message()));
}

}  // namespace

struct ResponseDecoder::Impl {
  // A parser reads one message, so the one after an interim answer needs a new one.
  void NewParser() {
    parser = std::make_unique<http::response_parser<SinkBody>>();
    parser->header_limit(static_cast<uint32_t>(kMaxHeaderBytes));
    // SinkBody enforces the limit in both modes; Beast's own would count all bytes of a stream. Not
    // boost::none: Beast 1.81 treats that as 0 if there is a Content-Length (a refused watch).
    parser->body_limit(stream ? std::numeric_limits<uint64_t>::max() : max_body);
    parser->eager(true);
    parser->skip(no_body);
    parser->get().body().max = max_body;
    parser->get().body().stream = stream;
  }
  // A server or proxy may send 100 Continue, 102 or 103 unasked (RFC 9110, 15.2). After 101 it is not HTTP.
  bool HasInterim() const {
    return parser->is_done() && parser->get().result_int() / 100 == 1 && parser->get().result_int() != 101;
  }

  std::unique_ptr<http::response_parser<SinkBody>> parser;
  std::string pending;  // input not yet parsed
  size_t max_body = 0;
  bool stream = false;
  bool no_body = false;
  bool begun = false;
};

ResponseDecoder::ResponseDecoder(size_t max_body, bool stream) : impl_(std::make_unique<Impl>()) {
  impl_->max_body = max_body;
  impl_->stream = stream;
  impl_->NewParser();
}
ResponseDecoder::~ResponseDecoder() = default;
ResponseDecoder::ResponseDecoder(ResponseDecoder&&) noexcept = default;
ResponseDecoder& ResponseDecoder::operator=(ResponseDecoder&&) noexcept = default;

void ResponseDecoder::ExpectNoBody() {
  impl_->no_body = true;
  impl_->parser->skip(true);
}

absl::Status ResponseDecoder::Feed(absl::string_view bytes) {
  const auto& parser = impl_->parser;
  if (!bytes.empty()) impl_->begun = true;
  impl_->pending.append(bytes.data(), bytes.size());
  size_t used = 0;
  while (used < impl_->pending.size() && !parser->is_done()) {
    error_code ec;
    const size_t n =
        parser->put(boost::asio::buffer(impl_->pending.data() + used, impl_->pending.size() - used), ec);
    used += n;
    if (ec == http::error::need_more) break;
    if (ec) return Explain(ec, impl_->max_body);
    if (n == 0) break;
    if (impl_->HasInterim()) impl_->NewParser();
  }
  impl_->pending.erase(0, used);
  // Chunk headers and trailers are bounded as the header is.
  if (!parser->is_done() && impl_->pending.size() > kMaxHeaderBytes) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the answer has a line longer than ", kMaxHeaderBytes, " bytes"));
  }
  if (parser->is_header_done() && parser->get().result_int() < 200)
    return absl::InvalidArgumentError(absl::StrCat("unexpected HTTP status ", parser->get().result_int()));
  if (parser->is_done() && !impl_->pending.empty())
    return absl::InvalidArgumentError("bytes follow the end of the answer");
  return absl::OkStatus();
}

absl::Status ResponseDecoder::End() {
  if (impl_->parser->is_done()) return absl::OkStatus();
  if (!impl_->begun) return absl::UnavailableError("the connection was closed before the answer");
  if (!impl_->parser->got_some())
    return absl::InvalidArgumentError("no answer follows the interim one (1xx)");
  error_code ec;
  impl_->parser->put_eof(ec);
  if (ec) return Explain(ec, impl_->max_body);
  return absl::OkStatus();
}

bool ResponseDecoder::begun() const { return impl_->begun; }
bool ResponseDecoder::header_done() const { return impl_->parser->is_header_done(); }
bool ResponseDecoder::done() const { return impl_->parser->is_done(); }
bool ResponseDecoder::keep_alive() const {
  return impl_->parser->is_done() && impl_->pending.empty() && impl_->parser->get().keep_alive() &&
         !impl_->parser->get().need_eof();
}
int ResponseDecoder::code() const { return static_cast<int>(impl_->parser->get().result_int()); }
std::string* ResponseDecoder::body() { return &impl_->parser->get().body().text; }

std::string ResponseDecoder::Header(absl::string_view name) const {
  const auto& fields = impl_->parser->get();
  const auto it = fields.find(boost::beast::string_view(name.data(), name.size()));
  return it == fields.end() ? "" : std::string(it->value().data(), it->value().size());
}

std::optional<Duration> ResponseDecoder::retry_after() const {
  int64_t seconds = 0;
  const std::string text = Header("Retry-After");
  if (text.empty() || !absl::SimpleAtoi(text, &seconds) || seconds < 0) return std::nullopt;
  return std::chrono::seconds(std::min<int64_t>(seconds, 3600));
}

std::string PercentEncode(absl::string_view text) {
  constexpr char kHex[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_' || c == '~') {
      out += c;
    } else {
      out += '%';
      out += kHex[static_cast<unsigned char>(c) >> 4];
      out += kHex[static_cast<unsigned char>(c) & 15];
    }
  }
  return out;
}

}  // namespace mainstay::net
