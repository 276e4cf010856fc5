// Parses Redis' server log on standard output:
//
//   4711:M 30 Nov 2026 20:20:00.123 * Background saving started by pid 4712
//
// The fields are process id, role (M primary, S replica, C saving child, X sentinel), local time, level
// (. debug, - verbose, * notice, # warning) and message. Other lines (the banner, a crash report, an error in
// redis.conf) become lines without fields. A client's script can forge any line (redis.log), so unlike
// PostgreSQL's these lines do not prove who wrote them.
#ifndef MAINSTAY_LIB_AUDIT_REDIS_LOG_H_
#define MAINSTAY_LIB_AUDIT_REDIS_LOG_H_

#include "lib/audit/database_log.h"
#include "lib/audit/line_cutter.h"

namespace mainstay::audit {

class RedisLogParser : public LogParser {
 public:
  RedisLogParser();
  void Feed(absl::string_view bytes, const Sink& sink) override;
  void Gap(const Sink& sink) override;
  bool Miss(uint64_t bytes) override;
  void Flush(const Sink&) override {}
  bool pending() const override { return false; }  // a line is emitted as soon as it is complete

 private:
  void EndOfLine(bool broken, const Sink& sink);

  LineCutter line_;
};

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_REDIS_LOG_H_
