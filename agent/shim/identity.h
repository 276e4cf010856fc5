// The user, groups and home directory that the database and its tools run with, from --user and /etc.
#ifndef MAINSTAY_AGENT_SHIM_IDENTITY_H_
#define MAINSTAY_AGENT_SHIM_IDENTITY_H_

#include "agent/shim/options.h"

namespace mainstay::shimd {

// Fills in uid, gid, groups, home and drop; exits if `user` is unusable or is root.
void FindIdentity(Options* o);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_IDENTITY_H_
