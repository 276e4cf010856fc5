// Saved connection settings of the command line: `mainstay context add prod --coordinator ... --cluster pg`.
//
// They are stored per user in $XDG_CONFIG_HOME/mainstay/contexts.json (~/.config/mainstay), or in the file
// $MAINSTAY_CONTEXTS. It holds addresses and the paths of certificates, never a secret.
//
// Errors name the file, the problem and the remedy.
#ifndef MAINSTAY_AGENT_CTL_CONTEXTS_H_
#define MAINSTAY_AGENT_CTL_CONTEXTS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

struct Context {
  std::vector<std::string> coordinators, addresses;
  std::string cluster;
  std::string config_file, token_file;
  std::string tls_dir, tls_ca, tls_cert, tls_key, tls_name;  // paths and a name
};
struct Contexts {
  std::string current;  // "" : none
  std::map<std::string, Context> all;
};

std::string ContextsFile(const Program& program);                // "" : there is no home
absl::StatusOr<Contexts> ReadContexts(const std::string& file);  // empty if the file is missing
absl::Status WriteContexts(const std::string& file, const Contexts& contexts);
// The file format. Decoding refuses a wrong type and ignores unknown fields.
std::string EncodeContexts(const Contexts& contexts);
absl::StatusOr<Contexts> DecodeContexts(const std::string& text);

// Fills in what the command line left open from a context: --context, else $MAINSTAY_CONTEXT, else the
// current one if neither flags nor environment name an address. If this user may not read the default file (a
// container's HOME), that is only a warning, unless a context is named.
absl::Status ApplyContext(CommonFlags* common, const Program& program);

// `context add|use|list|remove`: `verb` is the second word. `add` saves the values of `common`.
int RunContextVerb(const std::string& verb, const std::string& name, const CommonFlags& common,
                   const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CONTEXTS_H_
