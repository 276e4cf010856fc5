#include "lib/election/injected_bug.h"

#ifdef MAINSTAY_INJECTED_BUGS
namespace mainstay::election {
thread_local Bug g_injected_bug = Bug::kNone;
}  // namespace mainstay::election
#endif
