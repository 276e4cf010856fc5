// Character helpers that Mainstay's parsers share. Not installed.
#ifndef MAINSTAY_LIB_BASE_TEXT_INTERNAL_H_
#define MAINSTAY_LIB_BASE_TEXT_INTERNAL_H_

#include <cstdint>
#include <string>

namespace mainstay {

// Appends the code point `c`, which the caller has checked.
void AppendUtf8(std::string* out, uint32_t c);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_TEXT_INTERNAL_H_
