#include "lib/backup/cache_restorer.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

namespace mainstay::backup {
namespace {

constexpr uint64_t kLargestTableFile = 1 << 30;
// The kernel caches in units of up to this size, and drops whole ones only.
constexpr uint64_t kLargestFolio = 2 << 20;

uint64_t MemoryPage() { return static_cast<uint64_t>(getpagesize()); }

}  // namespace

std::vector<unsigned char> CachedPages(int fd, uint64_t size) {
  void* const map = mmap(nullptr, size, PROT_NONE, MAP_SHARED, fd, 0);
  if (map == MAP_FAILED) return {};
  std::vector<unsigned char> pages((size + MemoryPage() - 1) / MemoryPage());
  if (mincore(map, size, pages.data()) != 0) pages.clear();
  munmap(map, size);
  for (unsigned char& page : pages) page &= 1;  // the other bits are undefined
  return pages;
}

CacheRestorer::CacheRestorer(int fd, uint64_t size)
    : fd_(fd), size_(size), cached_(CachedPages(fd, std::min(size, kLargestTableFile))) {}

void CacheRestorer::ReadUpTo(uint64_t offset) {
  uint64_t end = cached_.size();
  if (offset < size_) end = std::min(end, (offset - offset % kLargestFolio) / MemoryPage());
  while (next_ < end) {
    const uint64_t first = next_;
    while (next_ < end && cached_[next_] == cached_[first]) ++next_;
    if (cached_[first] != 0) continue;
    posix_fadvise(fd_, static_cast<off_t>(first * MemoryPage()),
                  static_cast<off_t>((next_ - first) * MemoryPage()), POSIX_FADV_DONTNEED);
  }
}

}  // namespace mainstay::backup
