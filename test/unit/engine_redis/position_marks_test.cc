// How far append-only files reach, by the marks in them.
#include "lib/engine/redis/data/position_marks.h"

#include <gtest/gtest.h>

#include <cstring>

#include "absl/strings/str_cat.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/info/names.h"

namespace mainstay::engine::redis {
namespace {

std::string Text(const std::vector<std::string>& words) {
  std::string out = absl::StrCat("*", words.size(), "\r\n");
  for (const std::string& word : words) absl::StrAppend(&out, "$", word.size(), "\r\n", word, "\r\n");
  return out;
}
std::string Mark(int64_t epoch, int64_t offset) {
  return Text({"MULTI"}) + Text({"SET", kProbeKey, absl::StrCat(epoch, " ", offset)}) +
         Text({"DEL", kProbeKey}) + Text({"EXEC"});
}
const std::string kWrite = Text({"SET", "x", "1"});
const std::string kSelect = Text({"SELECT", "3"});

std::optional<LocatedMark> Find(const std::vector<std::string>& texts) {
  std::vector<Commands> files;
  for (const std::string& text : texts) {
    files.push_back({text.size(), [&text](uint64_t at, char* to, size_t size) {
                       if (at >= text.size()) return size_t{0};
                       size = std::min(size, text.size() - static_cast<size_t>(at));
                       memcpy(to, text.data() + at, size);
                       return size;
                     }});
  }
  return FindMark(files);
}

TEST(PositionMarks, WhatFollowsTheLastOneCounts) {
  const std::string text = kSelect + kWrite + Mark(3, 100) + kWrite + Mark(4, 900) + kWrite + kWrite;
  const auto found = Find({text});
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(*found, (LocatedMark{4, 900, 2 * kWrite.size(), text.size()}));
  EXPECT_FALSE(Find({kWrite + kWrite}).has_value());
  EXPECT_FALSE(Find({}).has_value());
  EXPECT_FALSE(Find({""}).has_value());
}

// A replica that was attached later, or whose file was rewritten, chose its database anew.
TEST(PositionMarks, TheSameWritesCountTheSameInEachFile) {
  const auto a = Find({kSelect + Mark(3, 100) + kWrite + kWrite});
  const auto b = Find({Mark(3, 100) + kWrite, kSelect + "#TS:1798068676\r\n" + kWrite, ""});
  ASSERT_TRUE(a.has_value() && b.has_value());
  EXPECT_EQ(a->since, b->since);
}

TEST(PositionMarks, WhatWouldNotBeLoadedDoesNotCount) {
  const std::string whole = Mark(3, 100) + kWrite;
  for (const std::string& rest :
       {kWrite.substr(0, kWrite.size() - 1), std::string("*"), std::string("*3\r\n$3"),
        std::string(5000, '\0'), Text({"MULTI"}) + kWrite, Mark(4, 200).substr(0, 100)}) {
    const auto found = Find({whole + rest});
    ASSERT_TRUE(found.has_value()) << rest;
    EXPECT_EQ(*found, (LocatedMark{3, 100, kWrite.size(), whole.size()})) << rest;
  }
  const std::string transaction = Text({"multi"}) + kWrite + Text({"exec"});
  EXPECT_EQ(Find({whole + transaction})->since, kWrite.size() + transaction.size());
}

TEST(PositionMarks, AClientsTextIsNone) {
  const std::string text = Mark(3, 100) + Text({"SET", "backup", Mark(9, 999) + kWrite}) + kWrite;
  const auto found = Find({text});
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->epoch, 3);
  EXPECT_EQ(found->end, text.size());
}

TEST(PositionMarks, IsFoundBehindLongValuesAndAcrossParts) {
  for (const size_t length :
       {size_t{70'000}, (size_t{1} << 20) - 40, (size_t{1} << 20) - 90, size_t{3} << 20}) {
    const std::string big = Text({"SET", "big", std::string(length, 'v')});
    const auto found = Find({big + Mark(3, 100) + big + kWrite});
    ASSERT_TRUE(found.has_value()) << length;
    EXPECT_EQ(found->since, big.size() + kWrite.size());
  }
}

// ---- and how that is weighed against what was noted beside the file ----

TEST(ReachOfAof, AMarkGoesBeforeANote) {
  DataState data;
  data.aof_reach = {4, 1000};
  const LocatedMark mark{4, 900, 50, 0};
  EXPECT_EQ(ReachOfAof(data, std::nullopt, 30), (DataPosition{4, 1030}));
  EXPECT_EQ(ReachOfAof(data, mark, 30), (DataPosition{4, 951})) << "notes of two members cannot be compared";
  // A primary that writes no marks, followed since.
  data.aof_reach.term = 5;
  EXPECT_EQ(ReachOfAof(data, mark, 30), (DataPosition{5, 1030}));
  EXPECT_EQ(ReachOfAof(data, mark, -30), (DataPosition{4, 951})) << "the end that was noted is lost";
}

ReplicationFacts CopiedAt(int64_t offset, int64_t now) {
  ReplicationFacts r;
  r.role = Role::kReplica;
  r.offset = now;
  r.backlog_active = true;
  r.backlog_size = 1000000;
  r.backlog_first = offset + 1;
  r.backlog_length = now - offset;
  return r;
}

// Two replicas were copied one after the other. All lose power before their new files have a mark: what was
// appended to them is gone, and the second copy has the write that came between.
TEST(ReachOfAof, OfFreshCopiesTheLaterOneHasMore) {
  DataState first;
  first.term = 5;
  first.aof_age = AofAge::kOutdated;
  first.aof_reach = {4, 44585};
  DataState second = first;
  NoteCopy(CopiedAt(0, 504), {25, 90000}, &first);
  NoteCopy(CopiedAt(264, 504), {25, 90000}, &second);
  // The agent saw the first one's rewrite end, and noted the offset, in which 259 bytes of questions are.
  first.aof_age = AofAge::kCurrent;
  first.aof_reach = {5, 505};
  first.aof = {26, 245};
  EXPECT_EQ(ReachOfAof(first, std::nullopt, -245, 0), (DataPosition{5, 1}));
  EXPECT_EQ(ReachOfAof(second, std::nullopt, INT64_MIN, 0), (DataPosition{5, 265}))
      << "the end was not seen here";
  EXPECT_LT(ReachOfAof(first, std::nullopt, -245, 0), ReachOfAof(second, std::nullopt, INT64_MIN, 0));
  EXPECT_EQ(ReachOfAof(first, std::nullopt, -45, 200), (DataPosition{5, 201})) << "a part came to the disk";
  EXPECT_EQ(ReachOfAof(first, std::nullopt, 10, 255), (DataPosition{5, 515})) << "nothing is lost";
  EXPECT_EQ(ReachOfAof(second, std::nullopt, 0, INT64_MIN), (DataPosition{4, 44585}))
      << "still the files of before";
}

TEST(ReachOfAof, WhereACopyBeganIsKnownWhileTheBacklogHasItAll) {
  DataState data;
  data.term = 5;
  data.aof_age = AofAge::kCurrent;
  NoteCopy(CopiedAt(264, 504), {26, 0}, &data);
  EXPECT_EQ(data.copy_reach, (DataPosition{5, 265}));
  EXPECT_EQ(data.copy, (AofMark{26, 0}));
  ReplicationFacts full = CopiedAt(264, 504);
  full.backlog_size = full.backlog_length;
  NoteCopy(full, {26, 0}, &data);
  EXPECT_EQ(data.copy_reach, DataPosition{});
  ReplicationFacts primary = CopiedAt(264, 504);
  primary.role = Role::kPrimary;
  NoteCopy(primary, {26, 0}, &data);
  EXPECT_EQ(data.copy_reach, DataPosition{});
  NoteCopy(CopiedAt(264, 504), {0, 0}, &data);
  EXPECT_EQ(data.copy_reach, DataPosition{}) << "Redis 6: one file, without a number";
}

}  // namespace
}  // namespace mainstay::engine::redis
