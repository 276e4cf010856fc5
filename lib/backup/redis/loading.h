// What a server needs to load restored data, and what it says about them. Restores and drills share this.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_LOADING_H_
#define MAINSTAY_LIB_BACKUP_REDIS_LOADING_H_

#include <string>

#include "absl/strings/string_view.h"
#include "lib/backup/redis/layout.h"
#include "lib/backup/redis/stream_scanner.h"

namespace mainstay::backup::redis {

// The settings under which the data were written. With `known`, all settings of the server that is to load them:
// it would not start with one that it does not know.
Settings SettingsToLoad(const Snapshot& snapshot, const StreamCut& cut, const Settings* known = nullptr);

// The lines of its log that say why a server ended. In a crash report they come first.
std::string ExitReason(absl::string_view log);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_LOADING_H_
