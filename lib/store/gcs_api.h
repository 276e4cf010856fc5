// Google Cloud Storage (gs://), through its XML API, which allows a conditional PUT with an MD5 in one
// request.
#ifndef MAINSTAY_LIB_STORE_GCS_API_H_
#define MAINSTAY_LIB_STORE_GCS_API_H_

#include <memory>

#include "lib/store/google_login.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {

std::unique_ptr<StorageApi> MakeGcsApi(Place place, std::unique_ptr<TokenLogin> login);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_GCS_API_H_
