// What an agent returns for `mainstay logs`.
#include "agent/http/audit_tail.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "test/unit/audit/who.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

void Write(audit::Log* log, int events, const std::string& text = "") {
  for (int i = 0; i < events; ++i) {
    audit::Event e;
    e.action = "role.promote";
    e.msg = absl::StrCat("event ", i, text);
    log->Write(e);
  }
}

v1::TailLogRequest Next(const v1::TailLogReply& reply) {
  v1::TailLogRequest next;
  next.set_lines(1);
  next.set_boot(reply.boot());
  next.set_last(reply.last());
  return next;
}

TEST(TailLog, AFollowerMissesNoLine) {
  const UniqueFd null(open("/dev/null", O_WRONLY | O_CLOEXEC));
  audit::Log log(null.get(), audit::kWho);
  const AuditTail logs(&log);
  Write(&log, 5);
  v1::TailLogRequest first;
  first.set_lines(1);
  auto reply = logs.TailLog(first);
  ASSERT_EQ(reply->lines_size(), 1);
  EXPECT_THAT(reply->lines(0).json(), HasSubstr("event 4"));
  EXPECT_EQ(logs.TailLog(Next(*reply))->lines_size(), 0);
  Write(&log, 7);
  reply = logs.TailLog(Next(*reply));
  ASSERT_EQ(reply->lines_size(), 7);
  EXPECT_THAT(reply->lines(0).json(), HasSubstr("event 0"));

  audit::Identity who = audit::kWho;  // the agent was restarted
  who.boot = "b00u";
  audit::Log next(null.get(), who);
  Write(&next, 3);
  EXPECT_EQ(AuditTail(&next).TailLog(Next(*reply))->lines_size(), 3);
}

TEST(TailLog, OverflowIsReportedAsAGap) {
  const UniqueFd null(open("/dev/null", O_WRONLY | O_CLOEXEC));
  audit::Log log(null.get(), audit::kWho);
  const AuditTail logs(&log);
  Write(&log, 1);
  const auto before = logs.TailLog({});
  Write(&log, 100, std::string(2000, 'x'));
  const auto reply = logs.TailLog(Next(*before));
  ASSERT_GT(reply->lines_size(), 10);
  EXPECT_THAT(reply->lines(0).json(), HasSubstr(absl::StrCat("\"lines\":", 101 - reply->lines_size())));
  EXPECT_EQ(reply->last(), 101u);
}

}  // namespace
}  // namespace mainstay::agent
