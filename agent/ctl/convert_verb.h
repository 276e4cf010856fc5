// `mainstay convert -f FILE`: the values go to standard output, and the report to standard error.
#ifndef MAINSTAY_AGENT_CTL_CONVERT_VERB_H_
#define MAINSTAY_AGENT_CTL_CONVERT_VERB_H_

#include <string>

#include "agent/convert/convert.h"
#include "agent/ctl/ctl.h"
#include "agent/ctl/grammar.h"

namespace mainstay::ctl {

struct ConvertFlags {
  std::string file;
  convert::Options options;
};

void AddConvertVerb(Grammar* root, ConvertFlags* flags);
int RunConvert(const ConvertFlags& flags, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CONVERT_VERB_H_
