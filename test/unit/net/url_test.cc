// URLs and pauses.
#include "lib/net/url.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay::net {
namespace {

TEST(ParseUrl, TakesThemApart) {
  const auto url = ParseUrl("S3://bucket/a%20b/c?endpoint=https%3A%2F%2F[::1]:9000&region=eu");
  ASSERT_TRUE(url.ok()) << url.status();
  EXPECT_EQ(url->scheme, "s3");
  EXPECT_EQ(url->host, "bucket");
  EXPECT_EQ(url->path, "/a b/c");
  EXPECT_EQ(url->query.at("endpoint"), "https://[::1]:9000");
  const auto inner = ParseUrl(url->query.at("endpoint"));
  ASSERT_TRUE(inner.ok()) << inner.status();
  EXPECT_EQ(inner->host, "::1");
  EXPECT_EQ(inner->port, 9000);
  EXPECT_EQ(inner->Authority(), "[::1]:9000");
  EXPECT_EQ(ParseUrl("file:///x")->host, "");
  EXPECT_EQ(ParseUrl("https://h?a=b&c=")->query.size(), 2u);
}

TEST(ParseUrl, RefusesWhatIsNone) {
  for (const char* text :
       {"", "x", "://x", "http://a b", "http://h:0", "http://h:65536", "http://h:x", "http://h/%",
        "http://h/%0a", "http://h/%zz", "http://h?x", "http://h?=1", "http://h?a=1&a=2", "http://[::1",
        "http://[::1]x", "http://h/#f", "http://u:p@h/", "http://h\r\nX: y/", "http://h/\xc3\xa9"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseUrl(text).status())) << text;
  }
  EXPECT_FALSE(ParseUrl("http://h/" + std::string(3000, 'x')).ok());
}

}  // namespace
}  // namespace mainstay::net
