// A state file that is replaced atomically, either at once or by a thread of its own, so that a probe need not
// wait for the disk. The thread exists only while it writes, and of several waiting texts it writes the last.
//
// Thread rules: one thread.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_BACKGROUND_FILE_H_
#define MAINSTAY_LIB_ENGINE_COMMON_BACKGROUND_FILE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"

namespace mainstay::engine {

class BackgroundFile {
 public:
  using Replace = std::function<absl::Status(const std::string& text)>;  // called by one thread at a time
  explicit BackgroundFile(Replace replace);
  ~BackgroundFile();  // gives a posted text some seconds to reach the disk
  BackgroundFile(const BackgroundFile&) = delete;
  BackgroundFile& operator=(const BackgroundFile&) = delete;

  // Durable on return. No text that was posted before can overwrite it.
  absl::Status Write(const std::string& text);
  // Waits for at most 50 ms, and not at all behind another write. So a sound disk has the text on return.
  void Post(std::string text);
  void Flush();  // until all that was posted has been written, or has failed
  // The error of the last posted text, once.
  absl::Status TakeError();

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_BACKGROUND_FILE_H_
