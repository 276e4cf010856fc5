// Locates the saved copy of the last accepted configuration, even if the configuration file is damaged,
// truncated, empty or missing.
//
// Errors: none; a location that cannot be determined is left out.
#ifndef MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_
#define MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_

#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

// The copy's path: in `state_dir`, or next to the data directory and named after it; "" if there is none.
std::string AcceptedPath(const std::string& state_dir, const std::string& data_dir);

// Records the path of `file`'s copy in a note under $XDG_STATE_HOME or ~/.local/state, because the file's own
// directory often belongs to root. Does nothing without `environment` or a home directory.
void NoteAcceptedPath(const std::string& file, const std::string& copy, const char* const* environment);

// Candidate paths of `file`'s copy, most likely first. `refused` holds the values of flags and environment.
std::vector<std::string> AcceptedPlaces(const std::string& file, const Config& refused,
                                        const char* const* environment);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_
