// What the shim finds in the database's image: the server's programs, and the scripts for a new cluster.
#ifndef MAINSTAY_AGENT_SHIM_IMAGE_H_
#define MAINSTAY_AGENT_SHIM_IMAGE_H_

#include "agent/shim/options.h"

namespace mainstay::shimd {

// In a container, replaces a bin_dir without the server by one that has it: of PATH, else where distributions
// put PostgreSQL. On a machine several versions may be installed, and a wrong directory stays an error.
void FindPrograms(Options* o);

// In the child: replaces the process by a shell that lists or runs the scripts in o.init_dirs. `args` end
// with a null pointer. Returns only if there is no shell.
void ExecInitScripts(const Options& o, const char* const* args, const char* const* env);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_IMAGE_H_
