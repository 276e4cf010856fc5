#include "lib/backup/postgres/wal_reader.h"

#include <vector>

#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr int kMostReplaced = 100;

}  // namespace

absl::Status ForEachWal(const RestorePlan& plan, store::ObjectStore* store,
                        const ObjectReader::Options& options,
                        const std::function<absl::Status(const WalObject&, const ReadPiece&)>& each) {
  const std::vector<WalObject>* left = &plan.wal.segments;
  const auto name = [&](size_t i) {
    return plan.archive.Folder() + ObjectOf((*left)[i], plan.archive.segment);
  };
  WalChain now;
  for (int replaced = 0;; ++replaced) {
    absl::Status status;
    WalObject piece;
    ObjectReader objects(store, left->size(), name, options);
    const ReadPiece read = [&objects](const Sink& sink) { return objects.Next(sink, /*last=*/true); };
    for (size_t i = 0; status.ok() && i < left->size(); ++i) {
      piece = (*left)[i];
      status = each(piece, read);
    }
    if (!absl::IsNotFound(status) || piece.kind != WalObject::Kind::kTail || replaced == kMostReplaced)
      return MissingIsDataLoss(status);
    MAINSTAY_ASSIGN_OR_RETURN(
        now, ReadWal(store, plan.archive, piece.start, piece.timeline, BootClock().Now() + kObjectPatience));
    left = &now.segments;
  }
}

}  // namespace mainstay::backup
