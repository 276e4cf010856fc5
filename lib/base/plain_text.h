// Text files that people save, as every reader here wants them: UTF-8 without a byte order mark, lines that end with
// "\n". Editors and spreadsheets on Windows also write UTF-16, a mark in front, and other line ends.
//
// Errors: InvalidArgument that names the line and the remedy.
#ifndef MAINSTAY_LIB_BASE_PLAIN_TEXT_H_
#define MAINSTAY_LIB_BASE_PLAIN_TEXT_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay {

absl::StatusOr<std::string> PlainText(absl::string_view bytes);

// A blank that does not look like one character of a text: "no-break space", "zero-width space" and the like,
// or a typographic quote, as word processors and web pages put them in place of what was typed. "" : there is
// none. `quotes` : also look for quotes.
std::string LookAlike(absl::string_view text, bool quotes);

// Why a parser of YAML or JSON may have stopped at `line` (0: not told), with the remedy; "" : no idea.
std::string WhyUnreadable(absl::string_view text, int line, bool json);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_PLAIN_TEXT_H_
