// The server side of Redis' protocol (RESP2, RESP3): parses requests and encodes replies. It does no I/O, so
// that tests and fuzzers can call it.
//
//   RequestReader reader;
//   reader.Feed(bytes);
//   while (true) {
//     absl::StatusOr<std::optional<Words>> request = reader.Next();
//     ...                         // error: send it and close; nullopt: wait for more bytes
//   }
//
// Bounds: a request has at most kMaxWords words and kMaxRequestBytes bytes, whatever it announces; no memory
// is reserved before the bytes arrive.
// Errors: InvalidArgument with the text that Redis uses ("Protocol error: ...").
#ifndef MAINSTAY_LIB_SENTINEL_TEXT_RESP_H_
#define MAINSTAY_LIB_SENTINEL_TEXT_RESP_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::sentinel {

using Words = std::vector<std::string>;
inline constexpr size_t kMaxWords = 128;
inline constexpr size_t kMaxRequestBytes = 16 * 1024;

class RequestReader {
 public:
  void Feed(absl::string_view bytes) { buffer_.append(bytes.data(), bytes.size()); }
  // Returns the next complete request, or nullopt if more bytes are needed. Skips empty lines. After an error
  // the reader is unusable.
  absl::StatusOr<std::optional<Words>> Next();
  size_t buffered() const { return buffer_.size(); }
  size_t capacity() const { return buffer_.capacity(); }

 private:
  enum class Step : uint8_t { kDone, kMore };
  absl::StatusOr<Step> One(Words* out);
  absl::StatusOr<Step> Bulk(size_t* at, Words* out) const;
  absl::StatusOr<std::optional<absl::string_view>> Line(size_t* at) const;

  std::string buffer_;
};

// Builds replies; `proto` (2 or 3) decides how maps and pushes are encoded.
class ReplyWriter {
 public:
  explicit ReplyWriter(int proto) : proto_(proto) {}
  ReplyWriter& Simple(absl::string_view text);  // +OK
  ReplyWriter& Error(absl::string_view text);   // -ERR ...; line breaks become blanks
  ReplyWriter& Integer(int64_t n);
  ReplyWriter& Bulk(absl::string_view text);
  ReplyWriter& Nil();       // $-1, _
  ReplyWriter& NilArray();  // *-1, _
  ReplyWriter& Array(size_t n);
  ReplyWriter& Map(size_t pairs);  // an array of twice as many in RESP2
  ReplyWriter& Push(size_t n);     // an array in RESP2
  std::string Take() { return std::move(out_); }

 private:
  int proto_;
  std::string out_;
};

// Redis' glob patterns: * ? [a-c] [^a], and a backslash to escape a character.
bool MatchesPattern(absl::string_view pattern, absl::string_view text);

}  // namespace mainstay::sentinel

#endif  // MAINSTAY_LIB_SENTINEL_TEXT_RESP_H_
