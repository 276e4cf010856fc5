// Measures how much memory this process uses at the moment.
#ifndef MAINSTAY_LIB_BASE_MEMORY_H_
#define MAINSTAY_LIB_BASE_MEMORY_H_

#include <cstddef>
#include <optional>

namespace mainstay {

// Resident memory (RSS) in bytes; nullopt if /proc cannot be read. Approximate on some kernels.
std::optional<size_t> ResidentBytes();

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_MEMORY_H_
