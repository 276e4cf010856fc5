// One input as the file of `mainstay convert`.
#ifndef MAINSTAY_TEST_FUZZ_MANIFESTS_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_MANIFESTS_FUZZ_H_

#include <string>

#include "agent/convert/convert.h"
#include "agent/convert/tree.h"
#include "lib/base/plain_text.h"
#include "test/fuzz/fail.h"

namespace mainstay::convert {

// What is refused gets a reason; values are one YAML document that reads back as itself; and no control
// character of the file reaches the report.
inline void FuzzManifests(const std::string& bytes) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return;
  const absl::StatusOr<Result> result = Convert(*text, {});
  if (!result.ok()) {
    if (result.status().message().empty()) FuzzFailed("manifests", "no reason", bytes);
    return;
  }
  const absl::StatusOr<Documents> again = ReadYaml(result->values);
  if (!again.ok() || again->roots.size() != 1 || !again->replaced.empty())
    FuzzFailed("manifests", "the values are not one document", result->values);
  if (WriteYaml(again->roots[0]) != result->values)
    FuzzFailed("manifests", "the values read back as others", result->values);
  if (result->report.find_first_of("\x1b\r") != std::string::npos)
    FuzzFailed("manifests", "a control character in the report", bytes);
}

}  // namespace mainstay::convert

#endif  // MAINSTAY_TEST_FUZZ_MANIFESTS_FUZZ_H_
