// The limit of open files of the server and its tools, and how much of it the server uses.
#ifndef MAINSTAY_AGENT_SHIM_OPEN_FILES_H_
#define MAINSTAY_AGENT_SHIM_OPEN_FILES_H_

#include <stdint.h>

#include "lib/shim/wire/open_files.h"

namespace mainstay::shimd {

// containerd 2 and systemd give 1,024, which a broker exhausts with fewer than 1,000 clients. This is also the
// size of the port table that RabbitMQ gives Erlang.
inline constexpr uint64_t kLeastOpenFiles = 65536;
// Other runtimes give a billion. Erlang sizes tables by the limit, and may close every possible descriptor before
// it runs a program, which then takes gigabytes and minutes.
inline constexpr uint64_t kMostOpenFiles = 1048576;

// The soft limit that replaces an inherited one. `wanted`: MAINSTAY_SHIM_OPEN_FILES, or 0.
constexpr uint64_t ChooseOpenFiles(uint64_t soft, uint64_t hard, uint64_t wanted) {
  if (wanted == 0)
    wanted = soft < kLeastOpenFiles ? kLeastOpenFiles : soft > kMostOpenFiles ? kMostOpenFiles : soft;
  return wanted < hard ? wanted : hard;
}

// Sets the shim's own soft limit, which its children inherit.
void SetOpenFilesLimit(uint64_t wanted);

class OpenFilesGauge {
 public:
  void SetUp();
  // Call in the server's process, before it mounts a /proc of its own.
  void NoteServer() const;
  // Of the process that called NoteServer last, which must not be reaped yet. Its cost does not grow with the
  // number of files, and it touches no volume, so it does not hold up the fence.
  shim::wire::OpenFiles Measure() const;

 private:
  // The server's number in the shim's /proc, which is not its PID in a namespace that the shim made. The memory is
  // shared with the children until they exec.
  char* proc_name_ = nullptr;
};

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_OPEN_FILES_H_
