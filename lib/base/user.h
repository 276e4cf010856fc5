// Looks up users of the operating system: for messages, and to learn whether peer authentication can work, which
// needs a passwd entry.
#ifndef MAINSTAY_LIB_BASE_USER_H_
#define MAINSTAY_LIB_BASE_USER_H_

#include <sys/types.h>

#include <string>

namespace mainstay {

// "": it has no passwd entry, as is common in containers.
std::string UserName(uid_t uid);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_USER_H_
