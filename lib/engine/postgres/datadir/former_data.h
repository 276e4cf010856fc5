// Locates replaced data: <data>.old-<unix seconds>, and its WAL and tablespaces on other volumes.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_FORMER_DATA_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_FORMER_DATA_H_

#include <string>
#include <vector>

namespace mainstay::engine::postgres {

// The folders to delete to remove `former`: itself, its WAL and its tablespaces. None is used by `data_dir`.
std::vector<std::string> FoldersOfFormer(const std::string& former, const std::string& data_dir);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_FORMER_DATA_H_
