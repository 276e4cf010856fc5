// The state file that a probe replaces without waiting for the disk.
#include "lib/engine/common/background_file.h"

#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

namespace mainstay::engine {
namespace {

TEST(BackgroundFile, PostingOutlastsAStalledDiskAndTheLastTextWins) {
  std::promise<void> began, thawed;
  std::vector<std::string> written;
  BackgroundFile file([&, disk = thawed.get_future().share()](const std::string& text) {
    if (text == "first") began.set_value();
    disk.wait();
    written.push_back(text);
    return absl::OkStatus();
  });
  file.Post("first");
  began.get_future().wait();
  file.Post("skipped");
  file.Post("newest");
  thawed.set_value();
  EXPECT_TRUE(file.Write("durable").ok());
  EXPECT_EQ(written, (std::vector<std::string>{"first", "newest", "durable"}));
}

TEST(BackgroundFile, ReportsAFailureOnce) {
  BackgroundFile file([](const std::string&) { return absl::ResourceExhaustedError("full"); });
  file.Post("text");
  file.Flush();
  EXPECT_TRUE(absl::IsResourceExhausted(file.TakeError()));
  EXPECT_TRUE(file.TakeError().ok());
}

}  // namespace
}  // namespace mainstay::engine
