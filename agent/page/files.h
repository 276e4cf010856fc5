// The web page's static files (web/), compiled into the binary by cmake/MainstayEmbed.cmake.
#ifndef MAINSTAY_AGENT_PAGE_FILES_H_
#define MAINSTAY_AGENT_PAGE_FILES_H_

#include <vector>

namespace mainstay::page {

struct EmbeddedFile {
  const char* path;  // "/app.js"; "/" for index.html
  const char* type;
  const char* text;
};
const std::vector<EmbeddedFile>& Files();

}  // namespace mainstay::page

#endif  // MAINSTAY_AGENT_PAGE_FILES_H_
