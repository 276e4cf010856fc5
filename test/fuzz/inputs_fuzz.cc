// libFuzzer targets, one for each FUZZ_WHAT: FuzzYaml, FuzzQueries, FuzzTarget, FuzzConvert, FuzzIdentity.
#include "test/fuzz/inputs_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  mainstay::FUZZ_WHAT(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
