// Normalizes hand-edited text files to UTF-8 with "\n" line ends and no byte order mark (Windows editors
// also write UTF-16, a mark and CRLF), and explains why YAML or JSON does not parse.
//
// Errors: InvalidArgument that names the line and the remedy.
#ifndef MAINSTAY_LIB_BASE_PLAIN_TEXT_H_
#define MAINSTAY_LIB_BASE_PLAIN_TEXT_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay {

absl::StatusOr<std::string> PlainText(absl::string_view bytes);

// Names an invisible or look-alike character in `text`, as word processors and web pages insert them: "a
// no-break space", "a zero-width space" and, if `quotes`, typographic quotes. "" if there is none.
std::string LookAlike(absl::string_view text, bool quotes);

// The likely reason why a YAML or JSON parser stopped at `line` (0: unknown), with the remedy; "" if none is
// found.
std::string WhyUnreadable(absl::string_view text, int line, bool json);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_PLAIN_TEXT_H_
