// Notices that a file of the configuration was replaced, without a signal: Kubernetes swaps a symlink and tells nobody.
//
//   ConfigWatch watch(WatchedFiles(source, config));
//   ... every 10 s: if (watch.Poll()) reload; then watch.Watch(WatchedFiles(source, new_config));
//
// A file that was replaced (rename, swapped symlink) is told at the next look; one
// that is written in place is told when two looks in a row saw it the same, so that
// half a file is not read. One that is gone is told when it was away at three looks in
// a row: whoever replaces it may be between two steps. A change is told once, whatever
// the reload says of it.
//
// Costs one stat(2) a file and look. Thread rules: one thread.
// Errors: none; what cannot be read is told by the reload.
#ifndef MAINSTAY_AGENT_CONFIG_WATCH_H_
#define MAINSTAY_AGENT_CONFIG_WATCH_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

inline constexpr Duration kConfigPollInterval = std::chrono::seconds(10);

class ConfigWatch {
 public:
  explicit ConfigWatch(const std::vector<std::string>& files);
  // Other files from now on; as they are now they are known.
  void Watch(const std::vector<std::string>& files);
  // Has one of them changed since it was last told, or first watched?
  bool Poll();

 private:
  struct Mark {
    uint64_t device = 0, inode = 0;  // inode 0: not there
    int64_t size = 0, changed = 0;   // (ctime: a file that became readable is news, too)
    friend bool operator==(const Mark&, const Mark&) = default;
    bool SameFile(const Mark& other) const { return device == other.device && inode == other.inode; }
  };
  struct FileState {
    Mark told;
    Mark seen;     // at the last look
    int gone = 0;  // looks in a row
  };
  static Mark Now(const std::string& file);

  std::map<std::string, FileState> files_;
};

// What a reload reads: the configuration's file and those of passwords that it names.
std::vector<std::string> WatchedFiles(const ConfigSource& source, const Config& config);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_WATCH_H_
