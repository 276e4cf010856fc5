// CRC-32C (Castagnoli), the checksum of PostgreSQL's WAL records.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CRC32C_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CRC32C_H_

#include <cstdint>

#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// In pieces: begin with 0, pass each result on with the next piece.
uint32_t Crc32c(uint32_t crc, absl::string_view data);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CRC32C_H_
