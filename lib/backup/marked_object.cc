#include "lib/backup/marked_object.h"

#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr size_t kSaltBytes = 16;

absl::StatusOr<std::string> Digest(const std::string& salt, const store::Content& content) {
  Sha256Stream digest;
  digest.Add(salt);
  std::string piece;
  for (uint64_t at = 0; at < content.size(); at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(content.Read(at, store::kCopyStep, &piece));
    digest.Add(piece);
  }
  return digest.Finish();
}

}  // namespace

absl::StatusOr<AgeMark> MarkOfContent(const store::Content& content) {
  AgeMark mark{RandomBytes(kSaltBytes), ""};
  MAINSTAY_ASSIGN_OR_RETURN(mark.digest, Digest(mark.salt, content));
  return mark;
}

absl::Status HasContent(store::ObjectStore* store, const std::string& object, const store::Content& content,
                        MonoTime deadline) {
  std::string text;
  const store::Sink sink = [&](absl::string_view piece) {
    text.append(piece.data(), piece.size());
    return absl::OkStatus();
  };
  MAINSTAY_RETURN_IF_ERROR(store->Get(object, {0, kMaxAgeHeader}, sink, deadline));
  const absl::StatusOr<std::optional<AgeHeader>> header = ParseAgeHeader(text);
  const std::optional<AgeMark> mark = header.ok() && *header ? MarkOf(**header) : std::nullopt;
  if (!mark) return absl::AlreadyExistsError("it has no content mark");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string digest, Digest(mark->salt, content));
  return digest == mark->digest ? absl::OkStatus() : absl::AlreadyExistsError("its content differs");
}

}  // namespace mainstay::backup
