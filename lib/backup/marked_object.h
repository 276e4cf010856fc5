// Checks without a private key whether an encrypted WAL object has a given content, using the digest in its
// header (AgeMark in age.h).
#ifndef MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_
#define MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/age/age.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// Use only for content that cannot be guessed, such as a whole WAL segment with its commit times.
absl::StatusOr<AgeMark> MarkOfContent(const store::Content& content);
// AlreadyExists: the object has other content, or no mark.
absl::Status HasContent(store::ObjectStore* store, const std::string& object, const store::Content& content,
                        MonoTime deadline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_MARKED_OBJECT_H_
