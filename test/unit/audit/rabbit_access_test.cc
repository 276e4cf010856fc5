#include "lib/audit/rabbit_access.h"

#include <gtest/gtest.h>

namespace mainstay::audit {
namespace {

constexpr const char* kPut =
    R"(10.0.0.7 - eve b [18/Dec/2026:21:15:02 +0000] "PUT /api/users/bob HTTP/1.1" 201 0 "" "curl/7.88")";

TEST(RabbitAccess, AChangeIsAudit) {
  const DatabaseLine l = RabbitAccessLine(kPut);
  EXPECT_EQ(ClassOf(l), LogClass::kAudit);
  EXPECT_EQ(l.message.head(), "HTTP PUT /api/users/bob: 201");
  EXPECT_EQ(l.remote, "10.0.0.7");
  EXPECT_EQ(l.user, "eve b");
  EXPECT_EQ(l.application, "curl/7.88");
  EXPECT_EQ(l.unix_us, 1797628502000000);
  EXPECT_EQ(SeverityOf(l), LogSeverity::kInfo);
  ASSERT_TRUE(l.event.has_value());
  EXPECT_EQ(l.event->name, "http.request");
}

TEST(RabbitAccess, ReadsAndRefusals) {
  const DatabaseLine read = RabbitAccessLine(
      R"(::1 - - [18/Dec/2026:21:15:02 +0000] "GET /api/overview HTTP/1.1" 200 5 "http://x/" "a b")");
  EXPECT_EQ(ClassOf(read), LogClass::kLog);
  EXPECT_EQ(read.application, "a b");
  const DatabaseLine denied = RabbitAccessLine(
      R"(10.0.0.7 - - [18/Dec/2026:21:15:02 +0000] "GET /api/overview HTTP/1.1" 401 5 "" "")");
  EXPECT_EQ(ClassOf(denied), LogClass::kDenied);
  EXPECT_EQ(SeverityOf(denied), LogSeverity::kWarn);
}

TEST(RabbitAccess, WhatAClientChoosesIsNoFieldOfAnother) {
  const DatabaseLine l = RabbitAccessLine(
      R"(10.0.0.7 - - [18/Dec/2026:21:15:02 +0000] "GET /a"b HTTP/1.1" 401 5 "" "x" 200 5 "y")");
  EXPECT_EQ(ClassOf(l), LogClass::kDenied);
  EXPECT_EQ(l.message.head(), "HTTP GET /a\"b: 401");
}

TEST(RabbitAccess, AUsersNameIsNoAddressOfAnother) {
  const DatabaseLine l = RabbitAccessLine(
      "10.0.0.7 - x\n10.0.0.8 - [root] \"GET [18/Dec/2026:21:15:02 +0000] \"GET / HTTP/1.1\" 401 5 \"\" "
      "\"\"");
  EXPECT_EQ(l.remote, "10.0.0.7");
  EXPECT_EQ(l.user, "x\n10.0.0.8 - [root] \"GET");
  EXPECT_FALSE(RabbitAccessLine("10.0.0.7 - x").event.has_value());
}

TEST(RabbitAccess, AnythingElseIsText) {
  for (const char* text : {"", " ", "x", "10.0.0.7 - - [x y] \"GET / HTTP/1.1\" 200 5 \"\" \"\"",
                           "a b c [d e] \"f g h\" 2000 i j"}) {
    const DatabaseLine l = RabbitAccessLine(text);
    EXPECT_EQ(l.message.head(), text);
    EXPECT_FALSE(l.event.has_value());
  }
}

TEST(RabbitAccess, TheAgentsOwnScrapes) {
  const std::string rest = R"( - - [18/Dec/2026:21:15:02 +0000] "GET /metrics HTTP/1.1" 200 5 "" "")";
  EXPECT_TRUE(IsOwnScrape(RabbitAccessLine("127.0.0.1" + rest)));
  EXPECT_FALSE(IsOwnScrape(RabbitAccessLine("10.0.0.7" + rest)));
  EXPECT_FALSE(IsOwnScrape(RabbitAccessLine(kPut)));
}

// Hundredths of an hour.
TEST(RabbitAccess, Zones) {
  const int64_t utc = ParseAccessTime("18/Dec/2026:21:15:02 +0000");
  EXPECT_EQ(ParseAccessTime("18/Dec/2026:21:15:02 +0550") + int64_t{19800} * 1000000, utc);
  EXPECT_EQ(ParseAccessTime("18/Dec/2026:21:15:02 +0530") + int64_t{19800} * 1000000, utc);
  EXPECT_EQ(ParseAccessTime("18/Dec/2026:21:15:02 -0100") - int64_t{3600} * 1000000, utc);
  EXPECT_EQ(ParseAccessTime("18/Foo/2026:21:15:02 +0000"), 0);
}

}  // namespace
}  // namespace mainstay::audit
