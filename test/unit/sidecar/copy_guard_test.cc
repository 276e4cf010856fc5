// When a copy of a cluster may write backups.
#include "agent/sidecar/copy_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

Config BackingUpTo(const std::string& url) {
  Config config;
  config.cluster = "pg";
  config.lock = LockKind::kConfigMap;
  config.kubernetes.lock_name = "pg-mainstay";
  config.backup.url = url;
  return config;
}

TEST(CopyGuard, ACopyMakesNoBackupsWhereTheOriginalDoes) {
  const Config original = BackingUpTo("s3://bucket/db?region=a");
  lease::Origin origin{"staging/pg-mainstay", "", "db/pg-mainstay", BackupsFingerprint(original)};
  EXPECT_THAT(
      WhyNoBackups(original, origin),
      ::testing::HasSubstr("`kubectl annotate -n staging configmap pg-mainstay mainstay.io/copy-of-`"));
  EXPECT_NE(WhyNoBackups(BackingUpTo("s3://bucket/db/?region=a&sse=AES256"), origin), "");
  EXPECT_EQ(WhyNoBackups(BackingUpTo("s3://bucket/staging?region=a"), origin), "");
  EXPECT_EQ(WhyNoBackups(BackingUpTo(""), origin), "");
  origin.copy_of.clear();
  EXPECT_EQ(WhyNoBackups(original, origin), "");
}

TEST(CopyGuard, ABrokerWithTheNodeNameOfAnotherNamespaceIsNotStarted) {
  for (const char* node :
       {"rabbit@a", "rabbit@mq.example.org", "rabbit@a.b.example.org", "rabbit@mq-0.mq.db.svc"})
    EXPECT_TRUE(CheckNodeIsOfPod(node, "db").ok()) << node;
  for (const char* node : {"rabbit@mq-0.mq.db.svc", "rabbit@mq-0.mq.db.svc.cluster.local"}) {
    EXPECT_THAT(std::string(CheckNodeIsOfPod(node, "staging").message()),
                ::testing::HasSubstr("in the namespace db, but this pod is in staging"));
  }
}

TEST(CopyGuard, TheVolumeRemembers) {
  Config config = BackingUpTo("");
  config.state_dir = ::testing::TempDir() + "origin-XXXXXX";
  ASSERT_NE(mkdtemp(config.state_dir.data()), nullptr);
  EXPECT_EQ(LoadOrigin(config).value(), lease::Origin());
  const lease::Origin origin{"staging/pg", "1", "db/pg", "2"};
  ASSERT_TRUE(SaveOrigin(config, origin).ok());
  EXPECT_EQ(LoadOrigin(config).value(), origin);
  ASSERT_TRUE(AtomicWriteFile(config.state_dir + "/mainstay-origin.json", "[]").ok());
  EXPECT_THAT(std::string(LoadOrigin(config).status().message()), ::testing::HasSubstr("is damaged"));
  std::filesystem::remove_all(config.state_dir);
}

}  // namespace
}  // namespace mainstay::agent
