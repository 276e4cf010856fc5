#include "lib/engine/common/restore_note.h"

#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::engine {
namespace {

constexpr char kRestoreNoteName[] = "mainstay.restore-note";
constexpr size_t kMaxRestoreNote = 1 << 20;
constexpr int64_t kRestoreNoteMs = 24 * 3600'000;

// Its time and its text; both are empty if there is none.
absl::StatusOr<std::pair<std::string, std::string>> ReadRestoreNote(const std::string& data_dir) {
  const auto note = ReadFile(absl::StrCat(data_dir, "/", kRestoreNoteName), kMaxRestoreNote);
  if (!note.ok() && !absl::IsNotFound(note.status())) return note.status();
  std::pair<std::string, std::string> parts = absl::StrSplit(note.value_or(""), absl::MaxSplits('\n', 1));
  return parts;
}

}  // namespace

absl::Status WriteRestoreNote(const std::string& data_dir, const std::string& text, int64_t unix_ms) {
  const std::string path = absl::StrCat(data_dir, "/", kRestoreNoteName);
  if (text.empty()) {
    if (unlink(path.c_str()) == 0) return SyncDir(data_dir);
    return errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, "removing", path);
  }
  return AtomicWriteFile(path, absl::StrCat(FormatUtcSeconds(unix_ms), "\n", text), {.mode = 0600});
}

absl::StatusOr<std::string> RestoreNoteText(const std::string& data_dir) {
  MAINSTAY_ASSIGN_OR_RETURN(const auto note, ReadRestoreNote(data_dir));
  return note.second;
}

absl::Status RenewRestoreNote(const std::string& data_dir, int64_t unix_ms) {
  MAINSTAY_ASSIGN_OR_RETURN(const auto note, ReadRestoreNote(data_dir));
  return WriteRestoreNote(data_dir, note.second, unix_ms);
}

std::string RestoreNoteWarning(const std::string& data_dir, int64_t unix_ms) {
  const auto note = ReadRestoreNote(data_dir);
  if (!note.ok()) return absl::StrCat("What the restore left out cannot be read: ", note.status().message());
  const std::optional<int64_t> written_ms = ParseUtc(note->first);
  if (!written_ms || unix_ms - *written_ms >= kRestoreNoteMs) return "";
  return absl::StrCat("This cluster was restored at ", note->first, ". ", note->second,
                      ". This warning ends after a day, or when you delete ", kRestoreNoteName,
                      " in each member's data directory");
}

}  // namespace mainstay::engine
