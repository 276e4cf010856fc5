// The soft limit of open files that the shim gives its server.
#include "agent/shim/open_files.h"

#include <gtest/gtest.h>

namespace mainstay::shimd {
namespace {

constexpr uint64_t kBillion = 1073741816;

TEST(OpenFiles, ALowLimitIsRaisedAsFarAsTheHardOneAllows) {
  EXPECT_EQ(ChooseOpenFiles(1024, 524288, 0), 65536u);
  EXPECT_EQ(ChooseOpenFiles(1024, kBillion, 0), 65536u);
  EXPECT_EQ(ChooseOpenFiles(1024, 4096, 0), 4096u);
}

TEST(OpenFiles, AHighLimitIsKeptUnlessItHarmsErlang) {
  EXPECT_EQ(ChooseOpenFiles(200000, 524288, 0), 200000u);
  EXPECT_EQ(ChooseOpenFiles(kBillion, kBillion, 0), 1048576u);
  EXPECT_EQ(ChooseOpenFiles(UINT64_MAX, UINT64_MAX, 0), 1048576u);
}

TEST(OpenFiles, TheUsersChoiceWinsUpToTheHardLimit) {
  EXPECT_EQ(ChooseOpenFiles(1024, kBillion, 2000000), 2000000u);
  EXPECT_EQ(ChooseOpenFiles(65536, 524288, 4096), 4096u);
  EXPECT_EQ(ChooseOpenFiles(1024, 524288, 2000000), 524288u);
}

}  // namespace
}  // namespace mainstay::shimd
