// Parses the HTTP access log of RabbitMQ's management plugin (management.http_log_dir) into database log
// lines:
//
//   10.0.0.7 - bob [18/Dec/2026:21:15:02 +0000] "PUT /api/users/eve HTTP/1.1" 201 0 "" "curl/7.88"
//
// The user is the one that the request claims (status 401: authentication failed). The client chooses user,
// path, referer and user agent; none of them can forge another field. A user name may contain a line break,
// so text that is not a record may be the start of the next line's record.
#ifndef MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_
#define MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "lib/audit/database_log.h"

namespace mainstay::audit {

// The class is denied (401, 403), audit (requests that may change something) or log (reads). Unparsable text
// becomes a line of class log, unchanged.
DatabaseLine RabbitAccessLine(absl::string_view text);
// Whether this is the agent's own metrics scrape, which is not logged.
bool IsOwnScrape(const DatabaseLine& line);

// "18/Dec/2026:21:15:02 +0100" -> microseconds since 1970; 0: invalid.
int64_t ParseAccessTime(absl::string_view text);

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_
