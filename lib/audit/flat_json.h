// A streaming parser for JSON log lines, which may be of any length or truncated anywhere. It reads one
// object byte by byte in bounded memory and yields the top-level names and values, skipping arrays and nested
// objects.
//
//   FlatJson json;
//   for (char c : line) json.Byte(c, [&](const std::string& name, HeadText& value) { ... });
//   if (json.inside()) json.Break(...);        // the line ended in the middle of a value
//
// Errors: none; invalid JSON yields meaningless names and values of at most kMaxLogText bytes each.
#ifndef MAINSTAY_LIB_AUDIT_FLAT_JSON_H_
#define MAINSTAY_LIB_AUDIT_FLAT_JSON_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "lib/audit/database_log.h"

namespace mainstay::audit {

class FlatJson {
 public:
  using FieldFn = absl::FunctionRef<void(const std::string& name, HeadText& value)>;

  void Byte(char c, FieldFn found);
  bool inside() const { return at_ != At::kOutside; }
  // Emits the partial value that is being read.
  void Break(FieldFn found);
  // The next byte begins another object.
  void Restart() { at_ = At::kOutside; }

 private:
  void InString(char c, FieldFn found);
  void InNested(char c);
  void Hex(char c);
  void EndOfValue(FieldFn found);

  enum class At : uint8_t { kOutside, kKey, kColon, kString, kBare, kNested };
  At at_ = At::kOutside;
  bool escape_ = false;
  bool quoted_ = false;  // inside a string within a nested value
  int depth_ = 0;
  int hex_left_ = 0;  // digits of \uXXXX still to come
  uint32_t hex_ = 0;
  uint32_t surrogate_ = 0;  // a high surrogate that waits for its low one
  std::string name_;
  HeadText value_;
};

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_FLAT_JSON_H_
