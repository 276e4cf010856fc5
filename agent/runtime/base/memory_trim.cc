#include "agent/runtime/base/memory_trim.h"

#include <link.h>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstring>
#include <limits>

#include "lib/base/memory.h"

namespace mainstay::agent {
namespace {

constexpr Duration kEvery = std::chrono::seconds(10);
constexpr size_t kGrowth = size_t{1} << 20;
constexpr int kTimesAfterGrowth = 3;
constexpr int kCalmAtMost = 60;  // intervals; some kernels report the resident size only roughly

// Only segments that were never writable may be dropped (so not relocated constants): written pages are in no
// file. Text relocations are such writes too. This program and glibc have none;
// other objects declare them (DT_TEXTREL).
bool HasTextRelocations(const dl_phdr_info& object) {
  for (int i = 0; i < object.dlpi_phnum; ++i) {
    const ElfW(Phdr)& p = object.dlpi_phdr[i];
    if (p.p_type != PT_DYNAMIC) continue;
    for (const auto* d = reinterpret_cast<const ElfW(Dyn)*>(object.dlpi_addr + p.p_vaddr);
         d->d_tag != DT_NULL; ++d) {
      if (d->d_tag == DT_TEXTREL) return true;
      if (d->d_tag == DT_FLAGS && (d->d_un.d_val & DF_TEXTREL) != 0) return true;
    }
  }
  return false;
}

int GiveBack(dl_phdr_info* object, size_t, void* sum) {
  if (std::strstr(object->dlpi_name, "vdso") != nullptr || HasTextRelocations(*object)) return 0;
  const uintptr_t page = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)& p = object->dlpi_phdr[i];
    if (p.p_type != PT_LOAD || (p.p_flags & PF_W) != 0) continue;
    // Whole pages of this segment only: its last page may be the first one of a writable neighbour.
    const uintptr_t begin = (object->dlpi_addr + p.p_vaddr + page - 1) / page * page;
    const uintptr_t end = (object->dlpi_addr + p.p_vaddr + p.p_memsz) / page * page;
    if (end <= begin) continue;
    if (madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED) == 0)
      *static_cast<size_t*>(sum) += end - begin;
  }
  return 0;
}

}  // namespace

size_t TrimMemory() {
  malloc_trim(0);
  size_t sum = 0;
  dl_iterate_phdr(&GiveBack, &sum);
  return sum;
}

bool MemoryTrimSchedule::Due(size_t resident_bytes) {
  if (calm_ == 0) settled_ = resident_bytes;
  if (resident_bytes > settled_ + kGrowth) times_left_ = kTimesAfterGrowth;
  if (times_left_ == 0 && ++calm_ < kCalmAtMost) return false;
  if (times_left_ > 0) --times_left_;
  calm_ = 0;
  return true;
}

void KeepMemorySmall(Loop* loop, MemoryTrimSchedule pace) {
  // If the resident size cannot be read, always release.
  if (pace.Due(ResidentBytes().value_or(std::numeric_limits<size_t>::max())))
    TrimMemory();
  else
    malloc_trim(0);  // uploads leave free pages in the arenas, too few for the schedule to notice
  loop->At(loop->Now() + kEvery, [loop, pace] { KeepMemorySmall(loop, pace); });
}

}  // namespace mainstay::agent
