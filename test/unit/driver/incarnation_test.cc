#include "agent/driver/incarnation.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace mainstay::agent {
namespace {

class IncarnationTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = ::testing::TempDir() + "incarnation-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    dir_ = pattern;
    socket_ = dir_ + "/shim.sock";
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  std::string dir_;
  std::string socket_;
};

TEST_F(IncarnationTest, IsTheShimsWhenThatIsThereFirst) {
  Incarnation a(socket_, "aaaa");
  a.Begin(0x12);
  EXPECT_EQ(a.id(), "s0000000000000012");
  a.Connected(0x12);
  Incarnation again(socket_, "bbbb");
  again.Begin(0x12);
  EXPECT_EQ(again.id(), a.id());
}

TEST_F(IncarnationTest, IsRememberedWhenTheAgentCameFirst) {
  Incarnation a(socket_, "aaaa");
  a.Begin(std::nullopt);
  EXPECT_EQ(a.id(), "aaaa");
  a.Connected(0x12);
  Incarnation again(socket_, "bbbb");
  again.Begin(0x12);
  EXPECT_EQ(again.id(), "aaaa") << "the same shim, so the same databases";
  Incarnation other(socket_, "cccc");
  other.Begin(0x13);
  EXPECT_EQ(other.id(), "s0000000000000013") << "no database of before lives";
}

TEST_F(IncarnationTest, FollowsAContainerThatIsRestartedWhileTheAgentLives) {
  Incarnation a(socket_, "aaaa");
  a.Begin(0x12);
  a.Connected(0x13);
  Incarnation again(socket_, "bbbb");
  again.Begin(0x13);
  EXPECT_EQ(again.id(), a.id());
}

TEST_F(IncarnationTest, ADamagedFileIsNoIncarnation) {
  for (const char* text : {"", "0000000000000012", "0000000000000012 ", "0000000000000012 a b", "12 aaaa",
                           "0000000000000012 ../../x\n"}) {
    std::ofstream(socket_ + ".incarnation") << text;
    Incarnation a(socket_, "aaaa");
    a.Begin(0x12);
    EXPECT_EQ(a.id(), "s0000000000000012") << text;
  }
}

}  // namespace
}  // namespace mainstay::agent
