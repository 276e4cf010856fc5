// Where the copy of an accepted configuration is, also for a file that can no longer say it: one that is damaged,
// cut, empty or gone.
//
// Errors: none; a place that is not found is left out.
#ifndef MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_
#define MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_

#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

// In `state_dir`, or beside the data and named after them; "" : nowhere.
std::string AcceptedPath(const std::string& state_dir, const std::string& data_dir);

// What is kept where: a note in the home directory of this process' user, below $XDG_STATE_HOME or .local/state.
// The file's own directory often belongs to root. Without `environment` or a home there is no note.
void NoteAcceptedPath(const std::string& file, const std::string& copy, const char* const* environment);

// Where the copy of `file` may be, the likeliest place first. `refused` has what flags and environment say.
std::vector<std::string> AcceptedPlaces(const std::string& file, const Config& refused,
                                        const char* const* environment);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_ACCEPTED_PLACES_H_
