#include "agent/convert/report.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/words.h"

namespace mainstay::convert {
namespace {

std::string NameOf(Verdict verdict) {
  return Words("open,taken,changed,default,not needed,not possible", ",")[static_cast<size_t>(verdict)];
}

// Names come from the file, and go to a terminal.
std::string WithoutControls(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char c) { return absl::ascii_iscntrl(static_cast<unsigned char>(c)); },
      '?');
  return text;
}

// False for a subtree that no rule has touched.
bool IsKnown(const Node& node) {
  return node.verdict != Verdict::kOpen || node.line == 0 ||
         std::any_of(node.items.begin(), node.items.end(), IsKnown);
}

bool IsBlank(const Node& node) {
  return node.text.empty() && std::all_of(node.items.begin(), node.items.end(), IsBlank);
}

}  // namespace

void Report::Heading(View text) {
  absl::StrAppend(&text_, text_.empty() ? "" : "\n", WithoutControls(std::string(text)), "\n");
}

void Report::Line(const Node& node, Verdict verdict, View note) {
  ++counts_[static_cast<size_t>(verdict)];
  const std::string line = node.line == 0 ? "-" : absl::StrCat(node.line), name = NameOf(verdict);
  absl::StrAppend(&text_, std::string(5 - std::min<size_t>(line.size(), 5), ' '), line, "  ", name,
                  std::string(14 - name.size(), ' '),
                  WithoutControls(absl::StrCat(node.path.empty() ? "(all)" : node.path, ": ", note)), "\n");
}

void Report::Fields(const Node& node) {
  if (node.verdict != Verdict::kOpen) {
    if (node.line != 0) return Line(node, node.verdict, node.note);
    if (node.verdict != Verdict::kNotNeeded)
      Line(node, node.verdict == Verdict::kTaken ? Verdict::kDefault : node.verdict, node.note);
  } else if (!node.items.empty() && (IsKnown(node) || node.path.empty())) {
    for (const Node& item : node.items) Fields(item);
  } else if (node.line != 0 && IsBlank(node)) {
    Line(node, Verdict::kNotNeeded, "it is empty");
  } else if (node.line != 0) {
    Line(node, Verdict::kNotPossible,
         "unknown field, or not in this form; check its spelling and its indentation");
  }
}

std::string Report::Text() const {
  std::string out = text_ + "\n";
  for (size_t i = 1; i < counts_.size(); ++i)
    absl::StrAppend(&out, counts_[i], " ", NameOf(static_cast<Verdict>(i)),
                    i + 1 < counts_.size() ? ", " : ".\n");
  return out;
}

}  // namespace mainstay::convert
