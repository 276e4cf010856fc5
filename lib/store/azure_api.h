// Azure Blob Storage: its REST API, with an account's key, a SAS token or a bearer token.
#ifndef MAINSTAY_LIB_STORE_AZURE_API_H_
#define MAINSTAY_LIB_STORE_AZURE_API_H_

#include <memory>
#include <string>

#include "lib/store/object_store.h"
#include "lib/store/storage_api.h"
#include "lib/store/token_login.h"

namespace mainstay::store {

struct AzureOptions {
  std::string account;
  std::string credentials_dir;        // with the file AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN
  std::unique_ptr<TokenLogin> login;  // instead of them; or null
};
std::unique_ptr<ObjectStore> MakeAzureStore(Place place, AzureOptions options);

// The Authorization header for an account key (base64): "SharedKey ACCOUNT:SIGNATURE". Signs the headers
// already set. Exposed for its test.
absl::StatusOr<std::string> SignAzure(const std::string& account, const std::string& key,
                                      const net::HttpRequest& request);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AZURE_API_H_
