// A file of the log that was ended early is the same for all members that have its records.
#include "lib/backup/postgres/wal_padding.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/store/object_store.h"

namespace mainstay::backup {
namespace {

constexpr uint64_t kSize = 1 << 20, kStart = 7 * kSize, kPage = 8192;

void Put(std::string* bytes, size_t at, uint64_t value, size_t size) {
  memcpy(bytes->data() + at, &value, size);
}

void Record(std::string* bytes, size_t at, uint32_t length, uint64_t before, char manager, char operation) {
  Put(bytes, at, length, 4);
  Put(bytes, at + 8, before, 8);
  (*bytes)[at + 16] = operation;
  (*bytes)[at + 17] = manager;
}

// Two records, the second one ends the file (`last`); then `rest`.
std::string Log(char last, char rest) {
  std::string out(kSize, rest);
  std::fill_n(out.begin(), kPage, '\0');
  Put(&out, 8, kStart, 8);
  Record(&out, 40, 104, kStart - 64, 10, 0);
  Record(&out, 144, 24, kStart + 40, 0, last);
  return out;
}

UniqueFd File(const std::string& content = "") {
  UniqueFd out(memfd_create("wal", MFD_CLOEXEC));
  EXPECT_TRUE(WriteFd(out.get(), content, "wal").ok());
  return out;
}

std::string Without(const std::string& content) {
  const auto out = WithoutPadding(File(content), kStart, kSize, [] { return File(); });
  EXPECT_TRUE(out.ok()) << out.status();
  std::string got;
  EXPECT_TRUE(store::Content::OfFile(out->get(), kSize).Read(0, kSize, &got).ok());
  return got;
}

TEST(WalPadding, PaddingAfterAWalSwitchIsIgnored) {
  constexpr char kSwitch = 0x40;
  const std::string zeros = Log(kSwitch, '\0');
  EXPECT_EQ(Without(Log(kSwitch, 'x')), zeros);
  std::string headers = zeros;  // as the primary has it
  for (uint64_t page = kPage; page < kSize; page += kPage) Put(&headers, page + 8, kStart + page, 8);
  EXPECT_EQ(Without(headers), zeros);
}

TEST(WalPadding, WithoutASwitchAllCounts) {
  const std::string log = Log(0x10, 'x');
  EXPECT_EQ(Without(log), log);
}

}  // namespace
}  // namespace mainstay::backup
