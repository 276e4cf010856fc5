// Where the log ends, in files that are made here as PostgreSQL makes them.
#include "lib/engine/postgres/wal/wal_end.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <map>
#include <random>
#include <string>

#include "absl/strings/str_format.h"
#include "gtest/gtest.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/wal/crc32c.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kSegment = 1 << 20;
constexpr uint64_t kPage = 8192;

// A log of one server: records one after the other, in pages with their headers.
class Wal {
 public:
  explicit Wal(uint64_t start = 3 * kSegment) : at_(start) {}

  // Returns where it begins.
  uint64_t Add(size_t body, uint8_t manager = 10, uint8_t info = 0) {
    std::string record(24 + body, '\0');
    for (size_t i = 24; i < record.size(); ++i) record[i] = static_cast<char>(i * 31 + at_ / 8);
    const auto length = static_cast<uint32_t>(record.size());
    std::memcpy(record.data(), &length, 4);
    std::memcpy(record.data() + 8, &previous_, 8);
    record[16] = static_cast<char>(info);
    record[17] = static_cast<char>(manager);
    const uint32_t crc =
        Crc32c(Crc32c(0, absl::string_view(record).substr(24)), absl::string_view(record).substr(0, 20));
    std::memcpy(record.data() + 20, &crc, 4);
    if (at_ % kPage == 0) Header(0);
    previous_ = at_;
    for (size_t done = 0; done < record.size();) {
      if (at_ % kPage == 0) Header(static_cast<uint32_t>(record.size() - done));
      const size_t here = std::min<size_t>(record.size() - done, kPage - at_ % kPage);
      Put(record.substr(done, here));
      done += here;
    }
    at_ = (at_ + 7) / 8 * 8;
    return previous_;
  }
  void SwitchSegment() {
    Add(0, 0, 0x40);
    at_ = (at_ + kSegment - 1) / kSegment * kSegment;
  }
  // As after a crash: the last record keeps its first page, and the next page begins anew with `flag`.
  void Abandon(uint64_t before, uint16_t flag) {
    at_ = (previous_ / kPage + 1) * kPage;
    previous_ = before;
    page_flags ^= flag;
    Header(0);
    page_flags ^= flag;
  }
  void Fill(uint64_t until) {
    while (at_ + 3000 < until) Add(900 + at_ / 8 % 1000);
  }
  uint64_t at() const { return at_; }
  uint64_t previous() const { return previous_; }
  uint32_t timeline = 1;
  uint16_t magic = 0xD110, page_flags = 0;
  std::map<uint64_t, std::string> files;  // by number

 private:
  void Put(const std::string& bytes) {
    std::string& file = files[at_ / kSegment];
    file.resize(kSegment);
    file.replace(at_ % kSegment, bytes.size(), bytes);
    at_ += bytes.size();
  }
  void Header(uint32_t rest) {
    const bool first = at_ % kSegment == 0;
    std::string h(first ? 40 : 24, '\0');
    const auto flags = static_cast<uint16_t>((rest != 0 ? 1 : 0) | (first ? 2 : 0) | page_flags);
    const uint32_t segment = kSegment, page = kPage;
    std::memcpy(h.data(), &magic, 2);
    std::memcpy(h.data() + 2, &flags, 2);
    std::memcpy(h.data() + 4, &timeline, 4);
    std::memcpy(h.data() + 8, &at_, 8);
    std::memcpy(h.data() + 16, &rest, 4);
    if (first) std::memcpy(h.data() + 32, &segment, 4), std::memcpy(h.data() + 36, &page, 4);
    Put(h);
  }
  uint64_t at_;
  uint64_t previous_ = 8;
};

class WalEndTest : public testing::Test {
 protected:
  WalEndTest() {
    char name[] = "/tmp/wal_end.XXXXXX";
    dir_ = mkdtemp(name);
  }
  ~WalEndTest() override { EXPECT_EQ(std::system(("rm -r " + dir_).c_str()), 0); }
  void Save(uint64_t number, const std::string& bytes, uint32_t timeline = 1) {
    ASSERT_TRUE(AtomicWriteFile(dir_ + absl::StrFormat("/%08X%08X%08X", timeline, 0, number), bytes).ok());
  }
  void Save(const Wal& wal, uint32_t timeline = 1) {
    for (const auto& [number, bytes] : wal.files) Save(number, bytes, timeline);
  }
  WalEnd Find(uint64_t from) {
    const auto end = FindWalEnd(dir_, from, [] { return absl::OkStatus(); });
    EXPECT_TRUE(end.ok()) << end.status();
    return end.value_or(WalEnd{});
  }
  std::string dir_;
};

TEST(Crc32c, OfTheStandard) {
  EXPECT_EQ(Crc32c(0, "123456789"), 0xE3069283U);
  EXPECT_EQ(Crc32c(Crc32c(0, "12345"), "6789"), 0xE3069283U);
  EXPECT_EQ(Crc32c(0, std::string(32, '\0')), 0x8A9136AAU);
}

TEST_F(WalEndTest, FromAnyRecordToTheEndOfTheLastOne) {
  Wal wal;
  wal.Fill(3 * kSegment + 100'000);
  const uint64_t replayed = wal.at();
  wal.Fill(8 * kSegment + 300'000);
  Save(wal);
  EXPECT_EQ(Find(replayed).offset, wal.at());
  EXPECT_EQ(Find(wal.at()).offset, wal.at());
  EXPECT_EQ(Find(wal.previous()).offset, wal.at());
  EXPECT_EQ(Find(wal.at()).timeline, 1U);
}

TEST_F(WalEndTest, RecordsOfAnyLengthAcrossPagesAndFiles) {
  Wal wal;
  const uint64_t begin = wal.at();
  for (const size_t body : {0, 1, 7, 8100, 8104, 8128, 8144, 8168, 20'000, 500, 8152, 3})
    for (int i = 0; i < 9; ++i) wal.Add(body + static_cast<size_t>(i));
  wal.Add(3 * kSegment);  // fills whole files
  wal.Add(10);
  Save(wal);
  EXPECT_EQ(Find(begin).offset, wal.at());
  EXPECT_EQ(Find(wal.previous()).offset, wal.at());
}

// A promotion fills the rest of the new timeline's file with copies of one page, and a rewind copies that file.
TEST_F(WalEndTest, AWholeRecordFromEarlierDoesNotContinueTheLog) {
  for (const uint64_t until : {3 * kSegment + 5000, 3 * kSegment + 100'000, 4 * kSegment + 5000}) {
    Wal wal;
    wal.Add(50);
    const uint64_t earlier = wal.Add(50);
    wal.Fill(until);
    wal.Add(50);
    ASSERT_LT(wal.at() % kPage, kPage - 80);
    const std::string stale = wal.files[3].substr(earlier % kSegment, 80);
    wal.files[wal.at() / kSegment].replace(wal.at() % kSegment, stale.size(), stale);
    Save(wal);
    EXPECT_EQ(Find(wal.at()).offset, wal.at()) << until;
    EXPECT_EQ(Find(wal.previous()).offset, wal.at()) << until;
  }
}

// The last record begins in an earlier file, so nothing in the last one tells where.
TEST_F(WalEndTest, AStaleRecordBehindOneFromAnEarlierFile) {
  for (const uint64_t body : {uint64_t{20'000}, 2 * kSegment + 20'000}) {
    Wal wal;
    const uint64_t begin = wal.at();
    const uint64_t earlier = wal.Add(50);
    wal.Fill(4 * kSegment - 10'000);
    wal.Add(body);
    ASSERT_LT(wal.at() % kPage, kPage - 80);
    wal.files[wal.at() / kSegment].replace(wal.at() % kSegment, 80,
                                           wal.files[3].substr(earlier % kSegment, 80));
    Save(wal);
    EXPECT_EQ(Find(wal.at()).offset, wal.at()) << body;
    EXPECT_EQ(Find(begin).offset, wal.at()) << body;
    const uint64_t replayed = wal.at();
    wal.Add(50);
    Save(wal);
    EXPECT_EQ(Find(replayed).offset, wal.at()) << "the true next record counts";
  }
}

TEST_F(WalEndTest, AStaleRecordBehindTheHeaderOfTheLastFile) {
  Wal wal;
  const uint64_t begin = wal.at();
  const uint64_t earlier = wal.Add(50);
  wal.Fill(4 * kSegment - 10'000);
  const Wal before = wal;
  for (size_t body = kSegment; wal.at() < 5 * kSegment;) {
    wal = before;
    wal.Add(body);
    body += std::max<size_t>(8, (5 * kSegment - wal.at()) / 16 * 8);  // half: page headers take room too
  }
  ASSERT_EQ(wal.at(), 5 * kSegment);
  wal.Add(50);
  wal.files[5].replace(40, 80, wal.files[3].substr(earlier % kSegment, 80));
  Save(wal);
  EXPECT_EQ(Find(begin).offset, 5 * kSegment);
}

// The file into which it reaches has no other record, but the log goes on in the next.
TEST_F(WalEndTest, ASwitchThatCrossesTheEndOfAFile) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Fill(4 * kSegment - 2000);
  wal.Add(4 * kSegment - wal.at() - 24 - 8);
  wal.SwitchSegment();
  ASSERT_EQ(wal.at(), 5 * kSegment);
  wal.Add(50);
  Save(wal);
  EXPECT_EQ(Find(begin).offset, wal.at());
}

// What was under way when the power went: its beginning is there, its end is not.
TEST_F(WalEndTest, ARecordWithoutItsEndDoesNotCount) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Fill(5 * kSegment - 40'000);
  const uint64_t end = wal.at();
  const uint64_t broken = wal.Add(100'000);  // goes on into the next file
  ASSERT_GT(wal.at(), 5 * kSegment);
  wal.Add(10);
  std::string& last = wal.files[5];
  last.replace(3 * kPage, kPage, kPage, '\0');
  Save(wal);
  EXPECT_EQ(Find(begin).offset, end);
  EXPECT_GE(broken, end);
  last.replace(0, last.size(), last.size(), '\0');
  Save(wal);
  EXPECT_EQ(Find(begin).offset, end);
}

// Up to 18 the bit that 19 uses for this is set on nearly every page, and means something else.
TEST_F(WalEndTest, GoesOnBehindAnOverwrittenRecordInEachVersion) {
  struct Format {
    uint16_t magic, every_page, overwritten;
  };
  for (const Format format : {Format{0xD106, 0x4, 0x8}, {0xD118, 0x4, 0x8}, {0xD122, 0, 0x4}}) {
    Wal wal;
    wal.magic = format.magic;
    wal.page_flags = format.every_page;
    const uint64_t begin = wal.at();
    wal.Fill(begin + 50'000);
    const uint64_t whole = wal.previous();
    wal.Add(20'000);
    wal.Abandon(whole, format.overwritten);
    wal.Fill(begin + 200'000);
    Save(wal);
    EXPECT_EQ(Find(begin).offset, wal.at()) << std::hex << format.magic;
  }
}

TEST_F(WalEndTest, TornPagesEndIt) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Fill(4 * kSegment + 200'000);
  const uint64_t end = wal.at();
  wal.Add(2000);
  wal.files[4][(wal.at() - 100) % kSegment] ^= 1;  // of the last record
  wal.Fill(4 * kSegment + 400'000);
  Save(wal);
  EXPECT_EQ(Find(begin).offset, end);
}

// A checkpoint renames old files to later ones and leaves what they hold.
TEST_F(WalEndTest, RecycledFilesAreNotTheLog) {
  Wal wal;
  wal.Fill(4 * kSegment + 50'000);
  const uint64_t replayed = wal.at();
  wal.Fill(5 * kSegment + 50'000);
  Save(wal);
  Save(6, wal.files[3]);
  Save(7, wal.files[4]);
  EXPECT_EQ(Find(replayed).offset, wal.at());
  // In the last file, too: behind the end are pages of an older one.
  std::string mixed = wal.files[3];
  const uint64_t used = wal.at() % kSegment;
  mixed.replace(0, used, wal.files[5].substr(0, used));
  Save(5, mixed);
  EXPECT_EQ(Find(replayed).offset, wal.at());
}

TEST_F(WalEndTest, AfterASwitchTheNextFileFollows) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Add(100);
  wal.SwitchSegment();
  EXPECT_EQ(wal.at() % kSegment, 0U);
  Save(wal);
  EXPECT_EQ(Find(begin).offset, wal.at());  // as the server tells it
  wal.Add(100);
  wal.SwitchSegment();
  wal.Add(77);
  Save(wal);
  EXPECT_EQ(Find(begin).offset, wal.at());
}

// The file in which a timeline was left is there twice: the newer one begins with what both have.
TEST_F(WalEndTest, FollowsTheNewestTimeline) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Fill(4 * kSegment + 100'000);
  Wal other = wal;
  other.timeline = 2;
  wal.Fill(5 * kSegment + 500'000);  // of the former primary, never sent
  other.Fill(4 * kSegment + 300'000);
  Save(wal);
  Save(4, other.files[4], 2);
  EXPECT_EQ(Find(begin).offset, other.at());
  EXPECT_EQ(Find(begin).timeline, 2U);
}

TEST_F(WalEndTest, NoDamageMakesItLonger) {
  Wal wal;
  const uint64_t begin = wal.at();
  wal.Fill(3 * kSegment + 60'000);
  std::mt19937 random(1);
  for (int i = 0; i < 200; ++i) {
    std::string bytes = wal.files[3];
    for (int n = 0; n < 3; ++n) bytes[random() % 60'000] = static_cast<char>(random());
    Save(3, bytes);
    const auto end = FindWalEnd(dir_, begin, [] { return absl::OkStatus(); });
    if (!end.ok()) continue;  // the file's first page
    EXPECT_GE(end->offset, begin);
    EXPECT_LE(end->offset, wal.at());
  }
}

// Timeline 2 forks in the middle of segment 3. The parent goes on beyond the fork.
class FirstSegmentTest : public WalEndTest {
 protected:
  FirstSegmentTest() {
    child_.Fill(3 * kSegment + 500'000);
    fork_ = child_.at();
    last_ = child_.previous();
    parent_ = child_;
    parent_.Add(77);
    child_.timeline = 2;
    child_.Fill(3 * kSegment + 600'000);
    EXPECT_TRUE(
        AtomicWriteFile(dir_ + "/00000002.history", absl::StrFormat("1\t0/%X\tno reason\n", fork_)).ok());
  }
  static std::string Head(const Wal& wal, size_t bytes) {
    return wal.files.at(3).substr(0, bytes).append(kSegment - bytes, '\0');
  }
  bool Completes(const std::string& parent, const std::string& child, const std::string& expected) {
    Save(3, parent, 1);
    Save(3, child, 2);
    EXPECT_EQ(CompleteFirstSegments(dir_), absl::OkStatus());
    return ReadFile(dir_ + "/000000020000000000000003", kSegment).value_or("") == expected;
  }
  Wal parent_, child_;
  uint64_t fork_ = 0, last_ = 0;
};

TEST_F(FirstSegmentTest, IsFilledUpToTheFork) {
  for (const size_t received : {0, 131'072, 491'520}) {
    EXPECT_TRUE(Completes(parent_.files[3], Head(child_, received), Head(child_, fork_ % kSegment)))
        << received;
    EXPECT_EQ(Find(last_).offset, fork_);
  }
}

TEST_F(FirstSegmentTest, AHoleOfAPowerCutIsFilled) {
  std::string torn = child_.files[3];
  torn.replace(5 * kPage, kPage, kPage, '\0');
  EXPECT_TRUE(Completes(parent_.files[3], torn, child_.files[3]));
}

TEST_F(FirstSegmentTest, StaysIfItIsWholeOrItsParentIsNot) {
  EXPECT_TRUE(Completes(parent_.files[3], child_.files[3], child_.files[3]));
  EXPECT_TRUE(Completes(Head(parent_, kPage), child_.files[3], child_.files[3]));
  EXPECT_TRUE(Completes(Head(parent_, 400'000), Head(child_, 131'072), Head(child_, 131'072)));
}

TEST_F(WalEndTest, NothingThereIsAnError) {
  const auto go_on = [] { return absl::OkStatus(); };
  EXPECT_TRUE(absl::IsNotFound(FindWalEnd(dir_, kSegment, go_on).status()));
  EXPECT_TRUE(absl::IsNotFound(FindWalEnd(dir_ + "/none", kSegment, go_on).status()));
  Wal wal;
  wal.Fill(5 * kSegment);
  Save(wal);
  EXPECT_TRUE(absl::IsNotFound(FindWalEnd(dir_, 9 * kSegment + 5, go_on).status()));
  const auto stopped = FindWalEnd(dir_, 4 * kSegment, [] { return absl::DeadlineExceededError("late"); });
  EXPECT_TRUE(absl::IsDeadlineExceeded(stopped.status()));
}

}  // namespace
}  // namespace mainstay::engine::postgres
