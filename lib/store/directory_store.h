// The file:// backup storage: objects as files below a directory, such as a mounted volume or NFS.
//
// An object is written into <dir>/.tmp, synced, and renamed without overwriting, so it exists whole or not at
// all, even after a crash. The directory itself must exist: otherwise an unmounted volume would fill the file
// system beneath it. The next writer removes the leftovers of killed ones. If the file system hangs, so does
// the caller, despite the deadline.
#ifndef MAINSTAY_LIB_STORE_DIRECTORY_STORE_H_
#define MAINSTAY_LIB_STORE_DIRECTORY_STORE_H_

#include <memory>
#include <string>

#include "lib/store/object_store.h"

namespace mainstay::store {

std::unique_ptr<ObjectStore> MakeDirectoryStore(const std::string& dir);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_DIRECTORY_STORE_H_
