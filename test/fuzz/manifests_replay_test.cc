// The corpus of the fuzzer of `mainstay convert` and 1,000 mutations of it, with any compiler.
#include <gtest/gtest.h>

#include "test/fuzz/manifests_fuzz.h"
#include "test/fuzz/replay.h"

namespace mainstay::convert {
namespace {

TEST(ManifestsFuzz, CorpusAndMutations) {
  const std::vector<std::string> corpus = Corpus("manifests");
  ASSERT_GE(corpus.size(), 8u) << "run from the top of the repository";
  for (const std::string& text : corpus) FuzzManifests(text);
  std::mt19937 rng(1);
  const std::vector<std::string> words = {
      "{}", "[]", "null", "\n---\n", "&a ", "*a", "<<: ", ", ", "-1", "{{", "\"\\e\"", "# ", "\n", ": "};
  for (int i = 0; i < 1000; ++i) FuzzManifests(Mutate(corpus[rng() % corpus.size()], words, rng));
}

}  // namespace
}  // namespace mainstay::convert
