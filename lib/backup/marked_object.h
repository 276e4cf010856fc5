// Whether an encrypted object has a certain content, for somebody who has the content and no private key: by the
// mark in its header (age.h).
#ifndef MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_
#define MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/age/age.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// Only for content that nobody can guess, such as a whole segment of WAL with the times of its commits.
absl::StatusOr<AgeMark> MarkOfContent(const store::Content& content);
// AlreadyExists: it has another content, or does not tell.
absl::Status HasContent(store::ObjectStore* store, const std::string& object, const store::Content& content,
                        MonoTime deadline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_
