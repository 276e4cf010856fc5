// Reads configuration and password files, and checks the permissions of the latter. Unlike ReadFile it
// follows symbolic links, which the files of a mounted ConfigMap or Secret are.
//
// Errors: as ReadFile (lib/base/file.h).
#ifndef MAINSTAY_LIB_BASE_MOUNTED_FILE_H_
#define MAINSTAY_LIB_BASE_MOUNTED_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace mainstay {

// The whole file, links followed. ResourceExhausted when it is longer than `max_bytes`.
absl::StatusOr<std::string> ReadMountedFile(const std::string& path, size_t max_bytes);

// As ReadMountedFile, for a hand-edited text file; converts it to UTF-8 with line feeds (plain_text.h).
absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t max_bytes);

// As ReadMountedFile, for a password file. FailedPrecondition if users other than its owner have access.
absl::StatusOr<std::string> ReadPasswordFile(const std::string& path, size_t max_bytes);

// As ReadPasswordFile, but also accepts a group-readable file owned by root, which is how a Secret is mounted
// into a pod with an fsGroup.
absl::StatusOr<std::string> ReadSecretFile(const std::string& path, size_t max_bytes);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_MOUNTED_FILE_H_
