// The report: one line for each field of the file, in the file's order, with its verdict.
#ifndef MAINSTAY_AGENT_CONVERT_REPORT_H_
#define MAINSTAY_AGENT_CONVERT_REPORT_H_

#include <array>
#include <string>

#include "agent/convert/tree.h"

namespace mainstay::convert {

class Report {
 public:
  void Heading(View text);
  // Lists `node` and what it holds. What has no verdict is reported as unknown.
  void Fields(const Node& node);
  // With the count of each verdict at the end.
  std::string Text() const;

 private:
  void Line(const Node& node, Verdict verdict, View note);

  std::string text_;
  std::array<int, 6> counts_ = {};  // by Verdict
};

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_REPORT_H_
