// Tells for a day what a cluster that was bootstrapped by a restore lacks. The note lies in the data directory
// (<data>/mainstay.restore-note), so every clone has it, and it outlasts restarts and failovers.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_RESTORE_NOTE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_RESTORE_NOTE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace mainstay::engine::postgres {

// An empty `text` removes the note of an earlier restore, which came with the backup.
absl::Status WriteRestoreNote(const std::string& data_dir, const std::string& text, int64_t unix_ms);
// Lets its day begin again, after a replay that may have taken as long.
absl::Status RenewRestoreNote(const std::string& data_dir, int64_t unix_ms);
// The warning for `status`; "": there is none.
std::string RestoreNoteWarning(const std::string& data_dir, int64_t unix_ms);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_RESTORE_NOTE_H_
