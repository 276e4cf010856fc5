// Parses RabbitMQ's console log, with log.console.formatter = json:
//
//   {"time":"2026-12-01 04:00:00.123456+00:00","level":"warning","msg":"...","pid":"<0.222.0>",
//    "domain":"rabbitmq.connection","file":"rabbit_reader.erl","line":1234,...}
//
// Other lines pass through as plain text: the banner, output before logging is configured, a crash of the
// Erlang VM. The first record is appended to such a line ("Starting broker...{...}") and is split off. A
// client can choose words in a message (names of users, queues, connections), but cannot forge a line or a
// field.
#ifndef MAINSTAY_LIB_AUDIT_RABBIT_LOG_H_
#define MAINSTAY_LIB_AUDIT_RABBIT_LOG_H_

#include <string>

#include "lib/audit/database_log.h"
#include "lib/audit/flat_json.h"

namespace mainstay::audit {

class RabbitLogParser : public LogParser {
 public:
  void Feed(absl::string_view bytes, const Sink& sink) override;
  void Gap(const Sink& sink) override;
  void Flush(const Sink&) override {}
  bool pending() const override { return false; }  // a line is emitted as soon as it is complete

 private:
  void Byte(char c);
  void InRecord(char c);
  void Field(const std::string& name, HeadText& value);
  void EndOfLine(bool broken, const Sink& sink);

  HeadText plain_;      // what stands before a record
  bool brace_ = false;  // the last byte of it was a brace
  bool record_ = false;
  HeadText raw_;  // the record's raw text, in case it turns out not to be a record
  FlatJson json_;
  DatabaseLine line_;
  bool skip_ = false;  // the start of the line was lost
};

// "2026-12-01 04:00:00.123456+01:00" -> microseconds since 1970; 0: invalid.
int64_t ParseRabbitTime(absl::string_view text);

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_RABBIT_LOG_H_
