#include "lib/store/azure_store.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "lib/base/result.h"

namespace mainstay::store {
namespace {

// Azure gives up to 5000, but an entry has about 670 bytes and its name, and an answer at most 2 MiB.
constexpr size_t kBlobPage = 2000;
constexpr size_t kMaxBookmarks = 8;
constexpr size_t kMaxLandmarks = 2048;
// A listing resumed at a marker misses objects written before the marker meanwhile, so bookmarks expire.
constexpr Duration kBookmarkLife = std::chrono::seconds(30);

// Whether names greater than `after` can be in the folder, which ends with "/".
bool Concerns(const std::string& folder, const std::string& after) {
  return folder > after || absl::StartsWith(after, folder);
}

}  // namespace

const AzureStore::Bookmark* AzureStore::FindBookmark(const std::string& prefix,
                                                     const std::string& after) const {
  for (const Bookmark& b : bookmarks_) {
    const bool passed = b.last <= after && !(b.last.back() == '/' && absl::StartsWith(after, b.last));
    if (b.prefix == prefix && passed && BootClock().Now() < b.until) return &b;
  }
  return nullptr;
}

std::string AzureStore::FindLandmark(const std::string& prefix, const std::string& from,
                                     const std::string& after) const {
  for (auto it = landmarks_.upper_bound({prefix, after}); it != landmarks_.begin();) {
    const auto& [folder, first] = (--it)->first;
    if (folder != prefix || first <= from) break;
    if (!absl::StartsWith(after, first)) return it->second;  // else the marker may point beyond `after`
  }
  return "";
}

absl::StatusOr<FolderListing> AzureStore::ReadPage(const PageQuery& query, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, FetchPage(query, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(FolderListing page, ParseFolderListing(text));
  if (!page.next.empty() && page.next == query.token) return IncompleteListing();
  if (page.hierarchical) hierarchical_ = true;
  return page;
}

bool AzureStore::Enters(const std::string& folder, const Walk& walk) const {
  return Concerns(folder, walk.after) &&
         (!walk.query.enter || walk.query.enter(absl::StripPrefix(folder, Key(""))));
}

absl::Status AzureStore::WalkFolder(const std::string& prefix, Walk* walk) {
  const Bookmark* const bookmark = FindBookmark(prefix, walk->after);
  std::string marker = FindLandmark(prefix, bookmark == nullptr ? "" : bookmark->last, walk->after);
  const bool resumes = marker.empty() && bookmark != nullptr;
  if (resumes) marker = bookmark->marker;
  bool skips = !resumes && walk->after > prefix;  // much may have to be passed over
  do {
    const size_t size = skips ? kBlobPage : std::min(kBlobPage, walk->limit - walk->out.size());
    MAINSTAY_ASSIGN_OR_RETURN(const FolderListing page, ReadPage({prefix, "", marker, size}, walk->deadline));
    if (!marker.empty() && !page.entries.empty() && size == kBlobPage) {
      if (landmarks_.size() >= kMaxLandmarks) landmarks_.clear();
      landmarks_[{prefix, page.entries.front().name}] = marker;
    }
    const size_t before = walk->out.size();
    for (const ObjectInfo& entry : page.entries) {
      if (walk->out.size() >= walk->limit) return absl::OkStatus();
      if (entry.name.back() == '/') {
        // Skip folders that cannot hold our objects. This also bounds the recursion, whatever the storage
        // answers.
        const bool ours = entry.name.size() > prefix.size() && absl::StartsWith(entry.name, prefix) &&
                          IsObjectName(absl::StripSuffix(entry.name, "/"));
        if (ours && Enters(entry.name, *walk)) MAINSTAY_RETURN_IF_ERROR(WalkFolder(entry.name, walk));
      } else if (entry.name > walk->after) {
        Take(entry, &walk->out);
      }
    }
    if (walk->out.size() == before) skips = true;
    // A thousand names may lie in as many folders, each of which takes a request.
    if (walk->out.size() > before) walk->deadline = BootClock().Now() + walk->timeout;
    marker = page.next;
    if (marker.empty() || page.entries.empty()) continue;
    bookmarks_.erase(std::remove_if(bookmarks_.begin(), bookmarks_.end(),
                                    [&](const Bookmark& b) { return b.prefix == prefix; }),
                     bookmarks_.end());
    if (bookmarks_.size() >= kMaxBookmarks) bookmarks_.erase(bookmarks_.begin());
    bookmarks_.push_back({prefix, page.entries.back().name, marker, BootClock().Now() + kBookmarkLife});
  } while (!marker.empty() && walk->out.size() < walk->limit);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<ObjectInfo>> AzureStore::List(const ListQuery& query, MonoTime deadline) {
  Walk walk{query.after.empty() ? "" : Key(query.after),
            query.limit,
            deadline,
            deadline - BootClock().Now(),
            {},
            query};
  const absl::Status status = query.limit == 0 ? absl::OkStatus() : WalkFolder(Key(query.prefix), &walk);
  if (!status.ok() && !absl::IsDeadlineExceeded(status) && !absl::IsUnavailable(status))
    landmarks_.clear();  // it may have refused an old marker
  MAINSTAY_RETURN_IF_ERROR(status);
  return std::move(walk.out);
}

absl::Status AzureStore::Delete(const std::string& name, MonoTime deadline) {
  const absl::Status status = DeleteExisting(name, deadline);
  if (!status.ok()) return absl::IsNotFound(status) ? absl::OkStatus() : status;
  // The blob existed, so its parents are folders. Azure refuses to delete one that is not empty.
  const auto refused = [](const net::HttpAnswer& a) { return a.code / 100 == 4; };
  for (std::string folder = name; hierarchical_ && absl::StrContains(folder, '/');) {
    folder.resize(folder.rfind('/'));
    const auto answer = client().Run([&] { return ForObject("DELETE", folder); }, refused, deadline);
    if (!answer.ok() || refused(*answer)) break;  // a folder that stays only costs time
  }
  return absl::OkStatus();
}

}  // namespace mainstay::store
