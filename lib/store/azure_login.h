// Azure credentials: bearer tokens by workload identity, or by managed identity from the metadata service.
#ifndef MAINSTAY_LIB_STORE_AZURE_LOGIN_H_
#define MAINSTAY_LIB_STORE_AZURE_LOGIN_H_

#include <memory>
#include <string>

#include "lib/net/http_client.h"
#include "lib/net/url.h"
#include "lib/store/route.h"
#include "lib/store/token_login.h"

namespace mainstay::store {

struct AzureWorkload {
  net::Url endpoint;  // https://login.microsoftonline.com
  Route route;
  std::string tenant, client;  // of the application or managed identity
  std::string token_file;      // read for each login
};
std::unique_ptr<TokenLogin> MakeAzureWorkloadLogin(AzureWorkload workload);

// `client`: of a user-assigned identity; "": the machine's own.
std::unique_ptr<TokenLogin> MakeAzureInstanceLogin(const net::Url& endpoint, std::string client);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AZURE_LOGIN_H_
