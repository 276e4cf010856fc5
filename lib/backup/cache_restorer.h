// Keeps a backup from evicting the database's pages from the kernel's page cache: pages that only the backup
// read are dropped again, and pages that were cached before stay.
//
//   CacheRestorer cache(fd, size);
//   after each read, from the beginning to the end: cache.ReadUpTo(offset);
//
// Errors: none. If the kernel does not report what is cached, nothing is dropped.
#ifndef MAINSTAY_LIB_BACKUP_CACHE_RESTORER_H_
#define MAINSTAY_LIB_BACKUP_CACHE_RESTORER_H_

#include <cstdint>
#include <vector>

namespace mainstay::backup {

// For each page of memory in the first `size` bytes of a file: 1 if it is cached. Empty: unknown.
std::vector<unsigned char> CachedPages(int fd, uint64_t size);

class CacheRestorer {
 public:
  CacheRestorer(int fd, uint64_t size);
  void ReadUpTo(uint64_t offset);

 private:
  const int fd_;
  const uint64_t size_;
  const std::vector<unsigned char> cached_;  // before the first read: later, read-ahead would count
  uint64_t next_ = 0;                        // the first page not yet processed
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_CACHE_RESTORER_H_
