// `mainstay-shim --install DIR`: puts a copy of this program into DIR, for the init container of a pod, whose
// image (the agent's) has no shell and no cp.
#ifndef MAINSTAY_AGENT_SHIM_INSTALL_H_
#define MAINSTAY_AGENT_SHIM_INSTALL_H_

namespace mainstay::shimd {

// Writes DIR/mainstay-shim (mode 0755) atomically: temporary file, fsync, rename. Exits with 0, or with 2 and
// a message.
[[noreturn]] void Install(const char* dir);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_INSTALL_H_
