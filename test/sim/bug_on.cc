// Linked into programs that run the core built with MAINSTAY_INJECTED_BUGS.
#include "test/sim/runner.h"

namespace mainstay::sim {
bool InjectBug(election::Bug m) {
  election::g_injected_bug = m;
  return true;
}
}  // namespace mainstay::sim
