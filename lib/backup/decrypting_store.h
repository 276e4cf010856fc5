// Decrypts backups for restore and verification: wraps a storage so that its encrypted objects (NAME.age)
// read as plaintext. Everything else passes through.
//
//   MAINSTAY_ASSIGN_OR_RETURN(store, ReadEncrypted(std::move(store), "/keys/identity"));
#ifndef MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_
#define MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// `identity_file`: private keys, as `age-keygen` writes them. If it is "", reading an encrypted object fails
// with advice. Errors: those of reading the file.
absl::StatusOr<std::unique_ptr<store::ObjectStore>> ReadEncrypted(std::unique_ptr<store::ObjectStore> store,
                                                                  const std::string& identity_file);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_
