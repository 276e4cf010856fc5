#include "lib/backup/postgres/tar_header.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/tar_reader.h"

namespace mainstay::backup {
namespace {

constexpr size_t kMaxTarName = 99;

// Octal digits and a zero byte; what does not fit, in binary behind a byte of 0x80, as GNU tar writes it.
void PutTarNumber(uint64_t value, size_t at, size_t size, std::string* block) {
  if (value >> (3 * (size - 1)) == 0) {
    (*block)[at + size - 1] = '\0';
    for (size_t i = size - 1; i-- > 0; value >>= 3) (*block)[at + i] = static_cast<char>('0' + (value & 7));
    return;
  }
  (*block)[at] = '\x80';
  for (size_t i = size; i-- > 1; value >>= 8) (*block)[at + i] = static_cast<char>(value & 0xFF);
}

}  // namespace

absl::StatusOr<std::string> MakeTarHeader(const std::string& name, const struct stat& file) {
  if (name.size() > kMaxTarName) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the name \"", absl::Utf8SafeCEscape(name), "\" in the data directory is longer than the ",
        kMaxTarName, " bytes that a backup allows; rename the file or move it out"));
  }
  const bool directory = S_ISDIR(file.st_mode);
  std::string block = directory ? name + "/" : name;
  block.resize(kTarBlock);
  PutTarNumber(file.st_mode & 07777, 100, 8, &block);
  PutTarNumber(file.st_uid, 108, 8, &block);
  PutTarNumber(file.st_gid, 116, 8, &block);
  PutTarNumber(directory ? 0 : static_cast<uint64_t>(file.st_size), 124, 12, &block);
  PutTarNumber(static_cast<uint64_t>(std::max<time_t>(file.st_mtime, 0)), 136, 12, &block);
  block.replace(148, 8, 8, ' ');  // the checksum counts itself as blanks
  block[156] = directory ? '5' : '0';
  block.replace(257, 5, "ustar").replace(263, 2, "00");
  uint64_t sum = 0;
  for (const char c : block) sum += static_cast<unsigned char>(c);
  PutTarNumber(sum, 148, 7, &block);
  return block;
}

}  // namespace mainstay::backup
