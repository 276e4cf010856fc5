// libFuzzer target: fuzz_secrets_job -max_len=4096 test/fuzz/corpus/secrets_job
#include "test/fuzz/secrets_job_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  mainstay::secrets_job::FuzzSecretsJob({reinterpret_cast<const char*>(data), size});
  return 0;
}
