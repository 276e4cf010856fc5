// Linked into programs that run the product's core: there are no bugs to switch on.
#include "test/sim/runner.h"

namespace mainstay::sim {
bool InjectBug(election::Bug m) { return m == election::Bug::kNone; }
}  // namespace mainstay::sim
