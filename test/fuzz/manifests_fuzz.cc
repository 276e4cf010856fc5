// libFuzzer target: fuzz_manifests -max_len=8192 test/fuzz/corpus/manifests
#include "test/fuzz/manifests_fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  mainstay::convert::FuzzManifests(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
