// The corpus of the fuzzer of the charts' Job and 5,000 mutations of it, with any compiler.
#include <gtest/gtest.h>

#include "test/fuzz/replay.h"
#include "test/fuzz/secrets_job_fuzz.h"

namespace mainstay::secrets_job {
namespace {

TEST(SecretsJobFuzz, CorpusAndMutations) {
  const std::vector<std::string> corpus = Corpus("secrets_job");
  ASSERT_GE(corpus.size(), 2u) << "run from the top of the repository";
  for (const std::string& text : corpus) {
    EXPECT_TRUE(ParseRelease(text.substr(0, text.find('\n'))).ok()) << text;
    FuzzSecretsJob(text);
  }
  std::mt19937 rng(1);
  const std::vector<std::string> words = {"{}",   "[]",         "null",    "-1", "1e99",
                                          "\"\"", "{password}", "\\u0000", "@",  ","};
  for (int i = 0; i < 5'000; ++i) FuzzSecretsJob(Mutate(corpus[rng() % corpus.size()], words, rng));
}

}  // namespace
}  // namespace mainstay::secrets_job
