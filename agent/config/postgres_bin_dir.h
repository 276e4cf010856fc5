// Finds PostgreSQL's programs for a configuration that does not set postgresql.bin_dir.
// Its default is the path on Debian 12, and other releases install other versions.
#ifndef MAINSTAY_AGENT_CONFIG_POSTGRES_BIN_DIR_H_
#define MAINSTAY_AGENT_CONFIG_POSTGRES_BIN_DIR_H_

#include <string>

namespace mainstay::agent {

// `preset` has the form ROOT/MAJOR/bin. Returns it if it has the server or if no version does, else the same
// folder of the newest version that has one.
std::string FindPostgresBinDir(const std::string& preset);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_POSTGRES_BIN_DIR_H_
