// Splits a byte stream into lines for the database log parsers, keeping only the first `room` bytes of each,
// so that long lines cost no extra memory. An incomplete line waits for more input.
#ifndef MAINSTAY_LIB_AUDIT_LINE_CUTTER_H_
#define MAINSTAY_LIB_AUDIT_LINE_CUTTER_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

namespace mainstay::audit {

class LineCutter {
 public:
  explicit LineCutter(size_t room) : room_(room) {}

  // Calls `end` at the end of each line that is not skipped. Unless `end` calls Clear(), the next line is
  // appended to the text.
  void Feed(absl::string_view bytes, absl::FunctionRef<void()> end);

  const std::string& text() const { return text_; }  // the head of the line that is coming in
  bool empty() const { return text_.empty(); }
  uint64_t beyond() const { return size_ - text_.size(); }  // bytes of it that were not kept
  bool skipping() const { return skip_; }

  void Append(char c);  // as if it had come in
  void Clear();
  // Skips input up to the next line break, because the start of the line was lost.
  void SkipRest();
  // Adds `bytes` unread bytes to the line's size, if the kept head is full; else returns false.
  bool Miss(uint64_t bytes);

 private:
  size_t room_;
  std::string text_;
  uint64_t size_ = 0;
  bool skip_ = false;
};

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_LINE_CUTTER_H_
