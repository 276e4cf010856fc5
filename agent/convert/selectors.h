// Placement rules whose selectors name the old operator's labels. Copied as they are they would match no pod,
// and the members could end up on one node.
#ifndef MAINSTAY_AGENT_CONVERT_SELECTORS_H_
#define MAINSTAY_AGENT_CONVERT_SELECTORS_H_

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// `target` is affinity.nodeAffinity, affinity.podAffinity or affinity.podAntiAffinity.
bool TakeAffinity(Conversion* c, Field field, View target);
bool TakeSpread(Conversion* c, Field constraints);
// Keeps the members apart in the topology `key`, which may be empty for nodes.
void KeepApart(Conversion* c, bool required, const std::string& key);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_SELECTORS_H_
