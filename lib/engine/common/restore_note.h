// Tells for a day what a restored cluster lacks. The note lies in the data directory, so it outlasts restarts and
// failovers. Every clone of PostgreSQL has it; of Redis, only the member that restored.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_RESTORE_NOTE_H_
#define MAINSTAY_LIB_ENGINE_COMMON_RESTORE_NOTE_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace mainstay::engine {

// An empty `text` removes the note of an earlier restore, which came with the backup.
absl::Status WriteRestoreNote(const std::string& data_dir, const std::string& text, int64_t unix_ms);
absl::StatusOr<std::string> RestoreNoteText(const std::string& data_dir);  // "": there is none
// Lets its day begin again, after a replay that may have taken as long.
absl::Status RenewRestoreNote(const std::string& data_dir, int64_t unix_ms);
// The warning for `status`; "": there is none.
std::string RestoreNoteWarning(const std::string& data_dir, int64_t unix_ms);

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_RESTORE_NOTE_H_
