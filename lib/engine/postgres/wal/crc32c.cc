#include "lib/engine/postgres/wal/crc32c.h"

#include <sys/auxv.h>

#include <array>
#include <cstddef>
#include <cstring>

namespace mainstay::engine::postgres {
namespace {

// Eight tables, so that eight bytes are done at a time: segments of the log are read while clients wait.
using Tables = std::array<std::array<uint32_t, 256>, 8>;

constexpr Tables MakeTables() {
  Tables t{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82F63B78U : 0);
    t[0][i] = crc;
  }
  for (size_t k = 1; k < t.size(); ++k)
    for (size_t i = 0; i < 256; ++i) t[k][i] = (t[k - 1][i] >> 8) ^ t[0][t[k - 1][i] & 0xFF];
  return t;
}
constexpr Tables kCrcTables = MakeTables();

// A backup passes every byte through ByInstruction. `size` is a multiple of 8.
#if defined(__x86_64__)
bool HasInstruction() { return __builtin_cpu_supports("sse4.2") != 0; }

__attribute__((target("sse4.2"))) uint32_t ByInstruction(uint64_t crc, const uint8_t* p, size_t size) {
  for (const uint8_t* const end = p + size; p != end; p += 8) {
    uint64_t word = 0;
    std::memcpy(&word, p, 8);
    crc = __builtin_ia32_crc32di(crc, word);
  }
  return static_cast<uint32_t>(crc);
}
#elif defined(__AARCH64EL__)
bool HasInstruction() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }

uint32_t ByInstruction(uint32_t crc, const uint8_t* p, size_t size) {
  for (const uint8_t* const end = p + size; p != end; p += 8) {
    uint64_t word = 0;
    std::memcpy(&word, p, 8);
    // g++ and clang disagree on the builtin's name and on how one function enables it.
    asm(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
  }
  return crc;
}
#endif

}  // namespace

uint32_t Crc32c(uint32_t crc, absl::string_view data) {
  crc = ~crc;
  const auto* p = reinterpret_cast<const uint8_t*>(data.data());
  size_t left = data.size();
#if defined(__x86_64__) || defined(__AARCH64EL__)
  if (HasInstruction()) {
    const size_t most = left - left % 16;  // the tables do the rest, so that tests run both
    crc = ByInstruction(crc, p, most);
    p += most;
    left -= most;
  }
#endif
  for (; left >= 8; left -= 8, p += 8) {
    const uint32_t low =
        crc ^ (uint32_t{p[0]} | uint32_t{p[1]} << 8 | uint32_t{p[2]} << 16 | uint32_t{p[3]} << 24);
    crc = kCrcTables[7][low & 0xFF] ^ kCrcTables[6][(low >> 8) & 0xFF] ^ kCrcTables[5][(low >> 16) & 0xFF] ^
          kCrcTables[4][low >> 24] ^ kCrcTables[3][p[4]] ^ kCrcTables[2][p[5]] ^ kCrcTables[1][p[6]] ^
          kCrcTables[0][p[7]];
  }
  for (; left > 0; --left, ++p) crc = (crc >> 8) ^ kCrcTables[0][(crc ^ *p) & 0xFF];
  return ~crc;
}

}  // namespace mainstay::engine::postgres
