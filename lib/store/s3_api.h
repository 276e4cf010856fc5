// Amazon's S3 API, also that of MinIO, Ceph, Garage, SeaweedFS and others.
#ifndef MAINSTAY_LIB_STORE_S3_API_H_
#define MAINSTAY_LIB_STORE_S3_API_H_

#include <memory>
#include <string>

#include "lib/store/aws_login.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {

struct S3Options {
  std::string region;
  bool path_style = true;   // the bucket stands in the path, not in the host
  std::string sse;          // server-side encryption: "AES256", "aws:kms", or "" for the bucket's default
  std::string sse_kms_key;  // with "aws:kms"; "": the key that Amazon manages
  std::unique_ptr<S3Login> login;
};
// `place`: its server without the bucket.
std::unique_ptr<StorageApi> MakeS3Api(Place place, S3Options options);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_S3_API_H_
