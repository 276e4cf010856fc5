#include "agent/shim/open_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/shim/sys.h"

namespace mainstay::shimd {
namespace {

constexpr size_t kNameSize = 24;

// Not by prlimit, which needs a capability for another user's process. Returns errno, or 0.
int ReadLimits(const char* process, shim::wire::OpenFiles* out) {
  constexpr char kRow[] = "Max open files";
  char path[64], text[2048];
  Text(path, sizeof path).Add("/proc/").Add(process).Add("/limits");
  errno = ENODATA;
  if (ReadSmallFile(path, text, sizeof text) < 0) return errno;
  char* row = strstr(text, kRow);
  if (row == nullptr) return ENODATA;
  out->limit = strtol(row + sizeof kRow - 1, &row, 10);
  out->hard_limit = strtol(row, nullptr, 10);
  return 0;
}

// Listing every descriptor would take too long, so this looks at one in each hundredth of the table. Its place
// there varies, so that regular gaps do not bias the result. Returns errno, or 0.
int SampleDescriptors(const char* process, shim::wire::OpenFiles* out) {
  char path[64], number[24];
  Text(path, sizeof path).Add("/proc/").Add(process).Add("/fd");
  const int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return errno;
  int error = 0;
  for (int64_t i = 0; i < 100 && error == 0; ++i) {
    const int64_t descriptor = (i * 100 + i * 37 % 100) * out->limit / 10000;
    struct stat link {};
    if (fstatat(dir, Decimal(descriptor, number), &link, AT_SYMLINK_NOFOLLOW) == 0) {
      ++out->percent;
    } else if (errno != ENOENT) {
      error = errno;
    }
  }
  close(dir);
  return error;
}

}  // namespace

void SetOpenFilesLimit(uint64_t wanted) {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return Complain("cannot read the limit of open files");
  const rlimit chosen{ChooseOpenFiles(files.rlim_cur, files.rlim_max, wanted), files.rlim_max};
  char number[24];
  Decimal(static_cast<int64_t>(chosen.rlim_cur), number);
  if (chosen.rlim_cur < wanted) Complain("MAINSTAY_SHIM_OPEN_FILES: the hard limit allows only ", number);
  if (chosen.rlim_cur != files.rlim_cur && setrlimit(RLIMIT_NOFILE, &chosen) != 0)
    Complain("cannot set the limit of open files to ", number);
}

void OpenFilesGauge::SetUp() {
  void* memory = mmap(nullptr, kNameSize, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return;  // Measure reports it
  proc_name_ = static_cast<char*>(memory);
  proc_name_[0] = 0;  // makes the page resident
}

void OpenFilesGauge::NoteServer() const {
  if (proc_name_ == nullptr) return;
  const ssize_t n = readlink("/proc/self", proc_name_, kNameSize - 1);
  proc_name_[n < 0 ? 0 : n] = 0;
}

shim::wire::OpenFiles OpenFilesGauge::Measure() const {
  shim::wire::OpenFiles out{};
  out.error = proc_name_ == nullptr ? ENOMEM : ReadLimits(proc_name_, &out);
  if (out.error == 0) out.error = SampleDescriptors(proc_name_, &out);
  return out;
}

}  // namespace mainstay::shimd
