// The HTTP access log is output once, whatever ends in between, and what was output does not stay on the disk.
#include "agent/rabbitmq/access_watch.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

class Access : public ::testing::Test {
 protected:
  Access() {
    home_ = ::testing::TempDir() + "/accessXXXXXX";
    EXPECT_NE(mkdtemp(home_.data()), nullptr);
    dir_ = home_ + "/log";
    out_.reset(open((home_ + "/out").c_str(), O_CREAT | O_RDWR | O_APPEND | O_CLOEXEC, 0600));
    log_ = std::make_unique<audit::Log>(out_.get(), audit::Identity{.engine = "rabbitmq", .boot = "b"});
    watch_ = New();
  }
  ~Access() override {
    watch_->Stop(seconds(5));
    std::filesystem::remove_all(home_);
  }

  std::unique_ptr<AccessWatch> New() {
    return std::make_unique<AccessWatch>(AccessWatchOptions{dir_, milliseconds(5), 3}, log_.get());
  }
  void Write(const std::string& hour, const std::string& path, const char* end = "\n") {
    mkdir(dir_.c_str(), 0700);
    std::ofstream(dir_ + "/access.log" + (hour.empty() ? "" : "." + hour), std::ios::app)
        << "10.0.0.7 - - [18/Dec/2026:21:15:02 +0000] \"PUT " << path << " HTTP/1.1\" 201 0 \"\" \"\"" << end;
  }
  size_t Files() { return static_cast<size_t>(std::distance(std::filesystem::directory_iterator(dir_), {})); }
  bool There(const std::string& hour) { return access((dir_ + "/access.log." + hour).c_str(), F_OK) == 0; }
  std::string Output() { return ReadFile(home_ + "/out", 1 << 20).value_or(""); }
  bool Until(const std::function<bool()>& condition) {
    for (int i = 0; i < 2000 && !condition(); ++i) std::this_thread::sleep_for(milliseconds(5));
    return condition();
  }
  bool WaitForOutput(const std::string& text) {
    return Until([&] { return Output().find(text) != std::string::npos; });
  }

  std::string home_, dir_;
  UniqueFd out_;
  std::unique_ptr<audit::Log> log_;
  std::unique_ptr<AccessWatch> watch_;
};

TEST_F(Access, HourlyFilesAreForwardedAndDeleted) {
  watch_->Start();
  Write("2026_12_18_21", "/one");
  EXPECT_TRUE(WaitForOutput("/one"));
  EXPECT_TRUE(There("2026_12_18_21"));
  Write("2026_12_18_22", "/two");
  EXPECT_TRUE(WaitForOutput("/two"));
  EXPECT_TRUE(Until([&] { return !There("2026_12_18_21"); }));
}

TEST_F(Access, TheNextAgentGoesOnWhereTheLastOneWas) {
  watch_->Start();
  Write("2026_12_18_21", "/one");
  Write("2026_12_18_21", "/half", "");
  EXPECT_TRUE(WaitForOutput("/one"));
  EXPECT_TRUE(Until([&] { return access((dir_ + "/read").c_str(), F_OK) == 0; }));
  EXPECT_TRUE(watch_->Stop(seconds(5)));
  EXPECT_THAT(Output(), Not(HasSubstr("/half")));
  std::ofstream(dir_ + "/access.log.2026_12_18_21", std::ios::app) << "\n";
  watch_ = New();
  watch_->Start();
  EXPECT_TRUE(WaitForOutput("/half"));
  const std::string output = Output();
  const std::string once = "HTTP PUT /one";
  EXPECT_EQ(output.find(once), output.rfind(once));
}

// RabbitMQ 4.3: "" is the one that it writes for ever.
TEST_F(Access, OneFileForEverDoesNotFillTheDisk) {
  watch_.reset();
  watch_ = std::make_unique<AccessWatch>(AccessWatchOptions{dir_, milliseconds(5), 3, 300}, log_.get());
  Write("2026_12_18_21", "/before");
  Write("", "/one");
  watch_->Start();
  EXPECT_TRUE(WaitForOutput("/one"));
  EXPECT_TRUE(Until([&] { return !There("2026_12_18_21"); }));
  Write("", "/two");
  for (int i = 0; i < 20; ++i) {
    Write("", absl::StrCat("/later", i, "/", std::string(100, 'x')));
    EXPECT_TRUE(WaitForOutput(absl::StrCat("/later", i, "/")));
  }
  const std::string output = Output();
  for (const char* once : {"PUT /before", "PUT /one", "PUT /two", "PUT /later19/"})
    EXPECT_EQ(output.find(once), output.rfind(once)) << once;
  EXPECT_TRUE(Until([&] { return Files() <= 3; })) << Files();  // two, and how far it is
}

// "x\n10.0.0.8 - root" is a user's name.
TEST_F(Access, ALineBreakInANameMakesNoLine) {
  watch_->Start();
  Write("2026_12_18_21", "/one");
  std::ofstream(dir_ + "/access.log.2026_12_18_21", std::ios::app) << "10.0.0.7 - x\n";
  Write("2026_12_18_21", "/two");
  EXPECT_TRUE(WaitForOutput("/two"));
  EXPECT_THAT(Output(), HasSubstr("x\\n10.0.0.7 - -"));
}

TEST_F(Access, WhatNobodyReadsDoesNotFillTheDisk) {
  for (int i = 10; i < 16; ++i) Write(absl::StrCat("2026_12_18_", i), absl::StrCat("/at", i));
  watch_->Start();
  EXPECT_TRUE(WaitForOutput("/at15"));
  EXPECT_THAT(Output(), Not(HasSubstr("/at12")));
  EXPECT_THAT(Output(), HasSubstr("/at13"));
}

}  // namespace
}  // namespace mainstay::agent
