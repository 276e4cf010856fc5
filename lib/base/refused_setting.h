// Falls back to the previous value of a parameter that the database server rejects, and builds the warning
// that is shown until it is corrected. Used for every engine.
#ifndef MAINSTAY_LIB_BASE_REFUSED_SETTING_H_
#define MAINSTAY_LIB_BASE_REFUSED_SETTING_H_

#include <map>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay {

struct RefusedSetting {
  absl::string_view section;  // "redis"
  absl::string_view server;   // "Redis"
  std::string name;           // one of `*active`
  absl::string_view words;    // the server's error text, which may repeat the value
};
// Restores the value that the server last ran with (`former`; null if it never ran), or removes the setting
// if there is none. Returns the warning, with secrets redacted.
std::string Replace(const RefusedSetting& refused, const std::map<std::string, std::string>* former,
                    std::map<std::string, std::string>* active);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_REFUSED_SETTING_H_
