// What the shim finds in the database's image: the server's programs.
#ifndef MAINSTAY_AGENT_SHIM_IMAGE_H_
#define MAINSTAY_AGENT_SHIM_IMAGE_H_

#include "agent/shim/options.h"

namespace mainstay::shimd {

// In a container, replaces a bin_dir without the server by one that has it: of PATH, else where distributions
// put PostgreSQL. On a machine several versions may be installed, and a wrong directory stays an error.
void FindPrograms(Options* o);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_IMAGE_H_
