// Decrypts backups for restore and verification: wraps a storage so that its encrypted objects (NAME.age)
// read as plaintext. Everything else passes through.
//
//   store = WithIdentities(std::move(store), identities);
#ifndef MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_
#define MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_

#include <memory>
#include <vector>

#include "lib/age/age_keys.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// Without `identities`, reading an encrypted object fails with advice.
std::unique_ptr<store::ObjectStore> WithIdentities(std::unique_ptr<store::ObjectStore> store,
                                                   std::vector<AgeIdentity> identities);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_DECRYPTING_STORE_H_
