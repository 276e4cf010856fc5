#include "lib/backup/part_uploads.h"

#include <utility>

#include "lib/backup/objects.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

absl::Status UploadPart(store::ObjectStore* store, const std::string& name, std::string* part) {
  absl::Status status = store->PutNew(name, store::Content::OfText(*part), BootClock().Now() + kPartPatience);
  part->clear();  // keeps its memory
  return status;
}

}  // namespace

PartUploads::~PartUploads() {
  for (const Lane& lane : lanes_)
    if (lane.connection != nullptr) lane.connection->Interrupt();
}

absl::Status PartUploads::Start(const std::string& name, std::function<void()> on_stored) {
  Lane* const lane = &lanes_[pipeline_.next()];
  if (lanes_.size() > 1 && lane->connection == nullptr) {
    MAINSTAY_ASSIGN_OR_RETURN(lane->connection, store_->Connect());
  }
  if (lane->connection == nullptr) {
    MAINSTAY_RETURN_IF_ERROR(UploadPart(store_, name, &lane->part));
    on_stored();
    return absl::OkStatus();
  }
  lane->on_stored = std::move(on_stored);
  pipeline_.Start([lane, name] { return UploadPart(lane->connection.get(), name, &lane->part); });
  return Collect();
}

absl::Status PartUploads::AwaitOldest() {
  const Lane& lane = lanes_[pipeline_.oldest()];
  MAINSTAY_RETURN_IF_ERROR(pipeline_.Await());
  lane.on_stored();
  return absl::OkStatus();
}

absl::Status PartUploads::Collect() {
  while (pipeline_.full() || pipeline_.ready()) MAINSTAY_RETURN_IF_ERROR(AwaitOldest());
  return absl::OkStatus();
}

absl::Status PartUploads::Finish() {
  while (!pipeline_.empty()) MAINSTAY_RETURN_IF_ERROR(AwaitOldest());
  return absl::OkStatus();
}

}  // namespace mainstay::backup
