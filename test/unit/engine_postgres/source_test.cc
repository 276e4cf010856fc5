// What the engine reads for the proof that a source has stopped: the other site's token, and its last record.
#include <gtest/gtest.h>
#include <string.h>

#include <filesystem>

#include "lib/base/file.h"
#include "lib/engine/postgres/log_match.h"
#include "lib/engine/postgres/scram.h"
#include "lib/engine/postgres/sql/site_text.h"
#include "lib/engine/postgres/wal/crc32c.h"
#include "test/unit/engine_postgres/log_writer.h"

namespace mainstay::engine::postgres {
namespace {

TEST(SiteText, TheTokenSurvivesAndNothingElseCounts) {
  const election::Site site{
      .id = "0f3a", .following = true, .turn = 2, .successor = "91c4", .end = 1ULL << 40};
  EXPECT_EQ(ParseSiteText(SiteText(site)), site);
  EXPECT_EQ(ParseSiteText(SiteText(site) + " later=1"), site);
  EXPECT_EQ(SiteText({}), "");
  for (const char* text :
       {"", "id=0f3a", "id=0f3a turn=-1 following=no end=0", "id=x'; turn=1 following=no end=0"})
    EXPECT_EQ(ParseSiteText(text), std::nullopt) << text;
}

TEST(SiteText, OffersGrantsAndClaimsSurvive) {
  const std::string id(16, 'a'), other(16, 'b'), nonce(16, 'c');
  election::Site site{.id = id, .following = true, .turn = 2, .successor = other, .end = 7, .grantee = ""};
  site.claim.emplace();
  EXPECT_EQ(ParseSiteText(SiteText(site)), site);
  // An agent without claims must take neither an offer nor a grant for a token of its site.
  EXPECT_EQ(SiteFields(SiteText(site))["successor"], other + std::string(16, '0'));
  site.grantee = nonce;
  site.claim = {3, nonce};
  EXPECT_EQ(ParseSiteText(SiteText(site)), site);
  EXPECT_EQ(SiteFields(SiteText(site))["successor"], other + nonce);
  for (const char* claim : {"", "x", "-1", "3", "3:cc", "3:0000000000000000", "3:ccccccccccccccc'", "0:cc"})
    EXPECT_EQ(ParseSiteText("id=" + id + " turn=1 following=yes end=0 claim=" + claim), std::nullopt)
        << claim;
  EXPECT_EQ(ParseSiteText("id=0f3a turn=1 following=yes end=0 claim=0"), std::nullopt);
}

TEST(Md5Passwords, AreSaltedWithTheRole) {
  constexpr char kHash[] = "md506d701b4dd9f7cbb00816251a451b978";
  EXPECT_TRUE(Md5Matches(kHash, "app", "pencil"));
  EXPECT_FALSE(Md5Matches(kHash, "other", "pencil"));
}

class LastRecord : public ::testing::Test {
 protected:
  static constexpr uint32_t kLength = 114;
  static constexpr uint8_t kShutdown = 0x00, kOnline = 0x10;

  void TearDown() override { std::filesystem::remove_all(folder_); }

  // A log in which a checkpoint record begins `before_page_ends` bytes before the end of a page.
  bool EndsWithShutdown(size_t before_page_ends, uint8_t kind, bool more = false, uint32_t damage = 0) {
    LogWriter log(kFileOfLog);
    log.Fill(kWalPage - 40 - 29 - before_page_ends);
    const std::string data(kLength - 26, 'c');
    const uint64_t begin = log.Add(0, kind, data);
    if (more) log.Commit(kNoonMs);
    std::string bytes = log.bytes();
    const auto place = [&](size_t i) {  // of the record's i-th byte
      const size_t at = begin - log.start() + i;
      return at >= kWalPage && before_page_ends != 0 ? at + 24 : at;
    };
    std::string record;
    for (size_t i = 0; i < kLength; ++i) record += bytes[place(i)];
    const std::string crc =
        LogWriter::Number(Crc32c(Crc32c(0, record.substr(24)), record.substr(0, 20)) ^ damage);
    for (size_t i = 0; i < crc.size(); ++i) bytes[place(20 + i)] = crc[i];
    EXPECT_TRUE(MakeDirs(folder_, 0700).ok());
    EXPECT_TRUE(AtomicWriteFile(folder_ + "/" + WalFileName(1, log.start(), kFileOfLog), bytes, {}).ok());
    const Lineage none;
    return LogMatcher(nullptr, none, folder_, kFileOfLog).EndsWithShutdown(1, log.end(), kLength);
  }

  const std::string folder_ = ::testing::TempDir() + "last-record-" + std::to_string(getpid());
};

TEST_F(LastRecord, IsFoundWhereverAPageEnds) {
  for (size_t before = 0; before <= 128; before += 8)
    EXPECT_TRUE(EndsWithShutdown(before, kShutdown)) << before;
}

TEST_F(LastRecord, NothingElsePassesForIt) {
  EXPECT_FALSE(EndsWithShutdown(512, kOnline));
  EXPECT_FALSE(EndsWithShutdown(512, kShutdown, /*more=*/true));
  EXPECT_FALSE(EndsWithShutdown(512, kShutdown, /*more=*/false, /*damage=*/1));
}

}  // namespace
}  // namespace mainstay::engine::postgres
