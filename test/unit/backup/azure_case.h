// The real client of Azure, which cannot list after a name, on the objects of a CountingStore.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_AZURE_CASE_H_
#define MAINSTAY_TEST_UNIT_BACKUP_AZURE_CASE_H_

#include <memory>
#include <string>
#include <utility>

#include "lib/store/azure_store.h"
#include "test/unit/backup/survey_case.h"

namespace mainstay::backup {

class CountingAzure : public store::AzureStore {
 public:
  explicit CountingAzure(CountingStore* storage) : AzureStore(std::make_unique<NoApi>()), storage_(storage) {}
  absl::Status PutNew(const std::string& name, const store::Content& content, MonoTime) override {
    return storage_->PutNew(name, content, MonoTime::Never());
  }
  absl::Status Get(const std::string& name, const store::Range& range, const store::Sink& sink,
                   MonoTime) override {
    return storage_->Get(name, range, sink, MonoTime::Never());
  }
  absl::Status Delete(const std::string& name, MonoTime) override {
    return storage_->Delete(name, MonoTime::Never());
  }

 private:
  struct NoApi : store::StorageApi {
    NoApi() : StorageApi(store::Place()) {}
    std::string Target(const std::string&) const override { return ""; }
    net::Headers PutHeaders(const std::string&) const override { return {}; }
    std::pair<std::string, std::string> CreateOnlyHeader() const override { return {}; }
    std::string WrittenMd5(const net::HttpAnswer&) const override { return ""; }
    std::string ListTarget(const store::PageQuery&) const override { return ""; }
    absl::StatusOr<std::string> Sign(store::ApiRequest*, int64_t, MonoTime) override { return std::string(); }
    std::string Credentials() const override { return ""; }
  };

  // A marker is the name of the next blob.
  absl::StatusOr<store::FolderListing> ReadPage(const store::PageQuery& query, MonoTime) override {
    ++storage_->requests;
    store::FolderListing out;
    const auto& objects = storage_->objects;
    for (auto it = objects.lower_bound(std::max(query.prefix, query.token));
         it != objects.end() && absl::StartsWith(it->first, query.prefix);) {
      if (out.entries.size() == query.limit) {
        out.next = it->first;
        break;
      }
      const size_t slash = it->first.find('/', query.prefix.size());
      const bool blob = slash == std::string::npos;
      out.entries.push_back(
          {blob ? it->first : it->first.substr(0, slash + 1), blob ? it->second.size() : 0});
      it = blob ? std::next(it) : objects.lower_bound(it->first.substr(0, slash) + "0");
    }
    return out;
  }

  CountingStore* const storage_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_AZURE_CASE_H_
