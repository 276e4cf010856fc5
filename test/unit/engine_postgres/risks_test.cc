// What will hurt at the next restart or failover.
#include "lib/engine/postgres/sql/risks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay::engine::postgres {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr uint64_t kMegabyte = 1 << 20;

TEST(Risks, LibrariesAreFoundAsTheServerFindsThem) {
  EXPECT_THAT(LibraryNames(" pg_stat_statements, \"$libdir/x\" ,,'/opt/y.so'"),
              ElementsAre("pg_stat_statements", "$libdir/x", "/opt/y.so"));
  EXPECT_THAT(LibraryFiles("a", "$libdir:/opt", "/lib/pg"),
              ElementsAre("/lib/pg/a", "/lib/pg/a.so", "/opt/a", "/opt/a.so"));
  EXPECT_THAT(LibraryFiles("$libdir/x", "/opt", "/lib/pg"), ElementsAre("/lib/pg/x", "/lib/pg/x.so"));
}

TEST(Risks, AnHbaThatAdmitsNobody) {
  const std::string plain = "hostnossl all all all reject", all = "host  all all all reject # closed";
  EXPECT_EQ(HbaLineThatRejectsAll({plain}, false), plain);
  EXPECT_EQ(HbaLineThatRejectsAll({plain}, true), "");
  EXPECT_EQ(HbaLineThatRejectsAll({"hostssl all all all scram-sha-256", all}, false), all);
  EXPECT_EQ(HbaLineThatRejectsAll({"hostssl all all all scram-sha-256", all}, true), "");
  EXPECT_EQ(HbaLineThatRejectsAll({"", "host all guest all reject", all}, true), all);
  EXPECT_EQ(HbaLineThatRejectsAll({"host app app 10.0.0.0/8 md5", all}, false), "");
  EXPECT_EQ(HbaLineThatRejectsAll({"host all all 10.1.0.0/16 reject"}, false), "");
}

TEST(Risks, NamesOfAnyEncodingCanBeRead) {
  EXPECT_EQ(Readable("m\xc3\xbcller"), "m\xc3\xbcller");
  EXPECT_EQ(Readable("m\xfc"
                     "ller"),
            "m\\xfcller");
}

TEST(Risks, SlotsAreNamedBeforeTheyAreLostAndAfter) {
  const uint64_t cap = 100 * kMegabyte;
  EXPECT_EQ(SlotRisk({"cdc", "reserved", 90 * kMegabyte, ""}, cap), "");
  EXPECT_EQ(SlotRisk({"cdc", "reserved", std::nullopt, ""}, cap), "") << "no limit";
  EXPECT_THAT(SlotRisk({"cdc", "extended", 10 * kMegabyte, ""}, cap), HasSubstr("cdc is 10 MB of WAL away"));
  EXPECT_THAT(SlotRisk({"cdc", "lost", std::nullopt, ""}, cap), HasSubstr("cdc is lost"));
  EXPECT_THAT(SlotRisk({"ms_b", "unreserved", 0, "b"}, cap), HasSubstr("the member b is 0 MB"));
  EXPECT_EQ(SlotRisk({"ms_b", "lost", std::nullopt, "b"}, cap), "");
}

}  // namespace
}  // namespace mainstay::engine::postgres
