// Data that others took the place of: <data>.old-<unix seconds>, and what it links to on other volumes.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_FORMER_DATA_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_FORMER_DATA_H_

#include <string>
#include <vector>

namespace mainstay::engine::postgres {

// What to delete to be rid of `former`: itself, its log and its tablespaces. Nothing of `data_dir` is in them.
std::vector<std::string> FoldersOfFormer(const std::string& former, const std::string& data_dir);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_FORMER_DATA_H_
