#include "lib/base/memory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "lib/base/file.h"

namespace mainstay {

std::optional<size_t> ResidentBytes() {
  // Kept open: reopening it was 4 % of a scrape.
  static const UniqueFd statm(open("/proc/self/statm", O_RDONLY | O_CLOEXEC));
  char text[128] = {};
  unsigned long long pages = 0;  // the second of "4191 1207 ..."
  if (!statm.valid() || pread(statm.get(), text, sizeof text - 1, 0) <= 0 ||
      std::sscanf(text, "%*s %llu", &pages) != 1)
    return std::nullopt;
  return static_cast<size_t>(pages) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace mainstay
