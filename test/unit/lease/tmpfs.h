// Where tests of the elector keep a file store.
#ifndef MAINSTAY_TEST_UNIT_LEASE_TMPFS_H_
#define MAINSTAY_TEST_UNIT_LEASE_TMPFS_H_

namespace mainstay::lease {

// A template for mkdtemp. The tests' leases last less than a second, and on a disk that is shared with a build
// one fsync can take longer: the leader then rightly steps down, for a fault that no test has injected.
inline constexpr char kTmpfsTemplate[] = "/dev/shm/mainstay_elector_XXXXXX";

}  // namespace mainstay::lease

#endif  // MAINSTAY_TEST_UNIT_LEASE_TMPFS_H_
