// A line of the HTTP access log of RabbitMQ's management (management.http_log_dir) as a line of the database's log:
//
//   10.0.0.7 - bob [18/Dec/2026:21:15:02 +0000] "PUT /api/users/eve HTTP/1.1" 201 0 "" "curl/7.88"
//
// The user is whom the request says it is of (401: it was not believed). A client chooses it, path, referer
// and program: none of them makes a field of another. A user's name may hold a line break: what is no record
// is the beginning of the next line's.
#ifndef MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_
#define MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "lib/audit/database_log.h"

namespace mainstay::audit {

// Class: denied (401, 403), audit (whatever may change something), log (reads). What
// is no such line is one of class log with the text as it came.
DatabaseLine RabbitAccessLine(absl::string_view text);
// The agent's own way to the metrics: told by nobody.
bool IsOwnScrape(const DatabaseLine& line);

// "18/Dec/2026:21:15:02 +0100" -> microseconds since 1970; 0: not that.
int64_t ParseAccessTime(absl::string_view text);

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_RABBIT_ACCESS_H_
