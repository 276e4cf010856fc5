#include "agent/config/postgres_bin_dir.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

constexpr int kNewestMajor = 30;
constexpr int kOldestMajor = 13;

// Debian's client packages create the folder too.
bool HasServer(const std::string& dir) { return access((dir + "/postgres").c_str(), X_OK) == 0; }

}  // namespace

std::string FindPostgresBinDir(const std::string& preset) {
  if (HasServer(preset)) return preset;
  const std::string root = DirName(DirName(preset));
  for (int major = kNewestMajor; major >= kOldestMajor; --major) {
    if (std::string dir = absl::StrCat(root, "/", major, "/bin"); HasServer(dir)) return dir;
  }
  return preset;
}

}  // namespace mainstay::agent
