// libFuzzer target: fuzz_redis_backup test/fuzz/corpus/redis_backup
#include "test/fuzz/redis_backup_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  mainstay::backup::redis::FuzzRedisBackup({reinterpret_cast<const char*>(data), size});
  return 0;
}
