// Encodes and decodes Erlang's external term format.
//
// libei's decoders are not used: they take no buffer length, so a truncated or malformed answer makes them
// overread. Everything is bounded: bytes, number of terms, depth.
//
// Errors of Decode: kDataLoss (truncated or malformed), kOutOfRange (an integer beyond 64 bits),
// kUnimplemented (a tag that nodes do not send to clients like ours), kResourceExhausted
// (too many terms, or too deep).
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_CODEC_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_CODEC_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::erlang {

struct DecodeLimits {
  size_t terms = 200'000;  // 80 bytes of memory each, and their text
  int depth = 64;
};

// One term with its version byte (131). `used`: where it ended; null: the bytes must end there.
absl::StatusOr<Term> Decode(absl::string_view bytes, const DecodeLimits& limits = {}, size_t* used = nullptr);

// Atoms must have at most 255 bytes (a longer one is cut); the rest is bounded by memory.
void AppendTerm(const Term& term, std::string* out);  // without the version byte
std::string Encode(const Term& term);                 // with it

// The term `fun Module:Function/Arity`, for functions such as lists:map.
Term ExportedFunction(absl::string_view module, absl::string_view function, int arity);
// The node of a process; "": the term is no process id.
std::string NodeOfPid(const Term& pid);

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_CODEC_H_
