// The files of released versions are read, and written again byte for byte.
#include "lib/settings/working_settings.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/random.h"

namespace mainstay {
namespace {

void ExpectFile(const char* list_key, const std::string& text, const WorkingSettings& settings) {
  const std::string path = testing::TempDir() + "settings-" + RandomHex(6);
  ASSERT_TRUE(AtomicWriteFile(path, text).ok());
  EXPECT_EQ(LoadWorkingSettings(path, list_key), settings);
  unlink(path.c_str());
  ASSERT_TRUE(SaveWorkingSettings(path, list_key, settings).ok());
  EXPECT_EQ(ReadFile(path, 1000).value_or(""), text + "\n");
  unlink(path.c_str());
}

TEST(WorkingSettings, KeepTheReleasedFormats) {
  ExpectFile("hba", R"({"schema":1,"parameters":{"work_mem":"8MB"},"hba":["local all all peer"]})",
             {{{"work_mem", "8MB"}}, {"local all all peer"}});
  ExpectFile("", R"({"schema":1,"parameters":{"hz":"20"}})", {{{"hz", "20"}}, {}});
  ExpectFile("plugins", R"({"schema":1,"parameters":{},"plugins":[]})", {});
}

}  // namespace
}  // namespace mainstay
