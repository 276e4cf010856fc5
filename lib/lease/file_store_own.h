// FileStore's cache of the lock file, which saves reading or parsing it again. Only for
// lib/lease/file_store.cc.
//
// - By inode, mtime and size (a rename changes none of them): for WaitChange, which need neither wake
//   nor read for what this store wrote itself; never for a decision.
// - By the text: a holder rereads its own renewal, and parsing it costs as much as writing it.
//
// Thread-safe.
#ifndef MAINSTAY_LIB_LEASE_FILE_STORE_OWN_H_
#define MAINSTAY_LIB_LEASE_FILE_STORE_OWN_H_

#include <sys/stat.h>

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "lib/lease/store.h"

namespace mainstay::lease {

class FileStoreOwn {
 public:
  void Learn(std::string text, const StoreAnswer& says) {
    std::lock_guard<std::mutex> lock(mutex_);
    text_ = std::move(text);
    says_ = says;
  }
  std::optional<StoreAnswer> Says(const std::string& text) const {
    std::lock_guard<std::mutex> lock(mutex_);
    if (text.empty() || text != text_) return std::nullopt;
    return says_;
  }
  void Put(const struct stat& st) {  // this store put it, or is about to put it, in place
    std::lock_guard<std::mutex> lock(mutex_);
    put_ = Stamp::Of(st);
  }
  bool IsPut(const struct stat& st) const {
    std::lock_guard<std::mutex> lock(mutex_);
    return put_ == Stamp::Of(st);
  }
  void Read(const struct stat& st, const std::string& version) {
    std::lock_guard<std::mutex> lock(mutex_);
    read_ = Stamp::Of(st);
    version_ = version;
  }
  std::optional<std::string> VersionOf(const struct stat& st) const {  // nullopt: not the last file read
    std::lock_guard<std::mutex> lock(mutex_);
    if (read_ != Stamp::Of(st)) return std::nullopt;
    return version_;
  }

 private:
  struct Stamp {
    uint64_t inode = 0;
    int64_t written_ns = 0;
    off_t bytes = 0;
    static Stamp Of(const struct stat& st) {
      return {st.st_ino, st.st_mtim.tv_sec * int64_t{1'000'000'000} + st.st_mtim.tv_nsec, st.st_size};
    }
    bool operator==(const Stamp&) const = default;
  };
  mutable std::mutex mutex_;
  Stamp put_, read_;
  std::string version_;
  std::string text_;
  StoreAnswer says_;
};

}  // namespace mainstay::lease

#endif  // MAINSTAY_LIB_LEASE_FILE_STORE_OWN_H_
