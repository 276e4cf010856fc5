// Compresses WAL for upload (zstd), and encrypts it (age) if there are recipients.
//
//   Packer out(recipients, sink);  // Write and Finish as with Compressor
#ifndef MAINSTAY_LIB_BACKUP_PACKER_H_
#define MAINSTAY_LIB_BACKUP_PACKER_H_

#include <optional>
#include <utility>
#include <vector>

#include "lib/age/age.h"
#include "lib/backup/zstd.h"
#include "lib/base/result.h"

namespace mainstay::backup {

class Packer {
 public:
  Packer(const std::vector<AgeRecipient>& recipients, const Sink& sink,
         std::optional<AgeMark> mark = std::nullopt)
      : compressor_(recipients.empty() ? sink : Sink([this](absl::string_view piece) {
                      return sealed_->Write(piece);
                    }),
                    kFastLevel, kShortFrame) {
    if (!recipients.empty()) sealed_.emplace(recipients, sink, std::move(mark));
  }
  Packer(const Packer&) = delete;
  Packer& operator=(const Packer&) = delete;

  absl::Status Write(absl::string_view piece) { return compressor_.Write(piece); }
  absl::Status Finish() {
    MAINSTAY_RETURN_IF_ERROR(compressor_.Finish());
    return sealed_ ? sealed_->Finish() : absl::OkStatus();
  }

 private:
  std::optional<Encryptor> sealed_;
  Compressor compressor_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PACKER_H_
