#include "lib/yaml/one_document.h"

#include <yaml-cpp/eventhandler.h>

#include <sstream>

namespace mainstay {
namespace {

// Where a document begins, and whether there is anything in it.
class Outline : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark& mark) override {
    begin = first = mark;
    empty = true;
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t) override { Add(mark); }
  void OnScalar(const YAML::Mark& mark, const std::string&, YAML::anchor_t, const std::string&) override {
    Add(mark);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {
    Add(mark);
  }
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {
    Add(mark);
  }
  void OnMapEnd() override {}

  YAML::Mark begin, first;  // first: of the document's first node
  bool empty = true;

 private:
  void Add(const YAML::Mark& mark) {
    if (empty) first = mark;
    empty = false;
  }
};

}  // namespace

YAML::Node LoadOne(const std::string& text, int* more) {
  *more = 0;
  std::istringstream in(text);
  YAML::Parser parser(in);
  Outline outline;
  int line = -1, stopped = -1;
  while (parser.HandleNextDocument(outline)) {
    // The parser does not advance past a stray comma.
    const bool stray = outline.begin.pos == stopped;
    stopped = outline.begin.pos;
    if (outline.empty && !stray) continue;
    if (line >= 0 || stray) {
      *more = outline.first.line + 1;
      return YAML::Node();
    }
    line = outline.begin.line;
  }
  if (line <= 0) return YAML::Load(text);
  // YAML::Load takes the first document, also an empty one. Lines keep their numbers.
  size_t at = 0;
  for (int i = 0; i < line; ++i) at = text.find('\n', at) + 1;
  return YAML::Load(std::string(static_cast<size_t>(line), '\n') + text.substr(at));
}

}  // namespace mainstay
