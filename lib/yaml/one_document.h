// Loads a YAML file that must hold a single document. YAML::Load silently ignores everything after the first:
// what follows a line ---, or the closing bracket of {...}.
//
//   int more = 0;
//   const YAML::Node node = LoadOne(text, &more);
//   if (more > 0) ... report kMore for that line
//
// Errors: throws as yaml-cpp does, so the caller's file is one that catches YAML::Exception.
#ifndef MAINSTAY_LIB_YAML_ONE_DOCUMENT_H_
#define MAINSTAY_LIB_YAML_ONE_DOCUMENT_H_

#include <yaml-cpp/yaml.h>

#include <string>

namespace mainstay {

// What is wrong with the line, and the remedy.
inline constexpr char kMore[] = "would not be read, because the document ended before it";
inline constexpr char kMoreRemedy[] =
    "put all into one document: no line --- and no closing bracket in between";

// Returns the one non-empty document (a lone --- may precede or follow it), or a null node if there is none.
// Sets `more` to the line where a second document begins, or to 0.
YAML::Node LoadOne(const std::string& text, int* more);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_YAML_ONE_DOCUMENT_H_
