#include "agent/shim/identity.h"

#include <sys/mman.h>
#include <unistd.h>

namespace mainstay::shimd {
namespace {

char g_home[512];

// Reads /etc/passwd or /etc/group into memory that is unmapped afterwards, because every resident page of the
// shim stays locked.
class BigFile {
 public:
  explicit BigFile(const char* path) {
    void* p = mmap(nullptr, kSize, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED) return;
    text_ = static_cast<char*>(p);
    if (ReadSmallFile(path, text_, kSize) < 0) text_[0] = 0;
  }
  ~BigFile() {
    if (text_ != nullptr) munmap(text_, kSize);
  }
  BigFile(const BigFile&) = delete;
  BigFile& operator=(const BigFile&) = delete;
  const char* text() const { return text_ != nullptr ? text_ : ""; }

 private:
  static constexpr size_t kSize = 1 << 20;
  char* text_ = nullptr;
};

// Field `index` of a colon-separated line; returns its start and length.
const char* Field(const char* line, int index, size_t* n) {
  for (; index > 0; --index) {
    line += strcspn(line, ":\n");
    if (*line != ':') return *n = 0, line;
    ++line;
  }
  *n = strcspn(line, ":\n");
  return line;
}

bool FieldNumber(const char* line, int index, int64_t* out) {
  size_t n = 0;
  const char* f = Field(line, index, &n);
  char text[20] = {};
  if (n == 0 || n >= sizeof text) return false;
  memcpy(text, f, n);
  return ParseNumber(text, 0, 4294967294, out);
}

bool FieldIs(const char* line, int index, const char* want) {
  size_t n = 0;
  const char* f = Field(line, index, &n);
  return n == strlen(want) && memcmp(f, want, n) == 0;
}

const char* NextLine(const char* line) {
  line += strcspn(line, "\n");
  return *line == '\n' ? line + 1 : line;
}

// Supplementary groups of /etc/group (getgrouplist would pull NSS into a static program).
void ReadGroups(const char* user, Options* o) {
  const BigFile file("/etc/group");
  for (const char* line = file.text(); *line != 0; line = NextLine(line)) {
    size_t n = 0;
    const char* list = Field(line, 3, &n);
    const char* end = list + n;
    while (list < end && o->group_count < kMaxGroups) {
      size_t len = strcspn(list, ",\n");
      int64_t gid = 0;
      if (len == strlen(user) && memcmp(list, user, len) == 0 && FieldNumber(line, 2, &gid)) {
        o->groups[o->group_count++] = static_cast<gid_t>(gid);
      }
      list += len + 1;
    }
  }
}

bool FindUser(Options* o, bool by_name, int64_t uid) {
  const BigFile file("/etc/passwd");
  for (const char* line = file.text(); *line != 0; line = NextLine(line)) {
    int64_t have_uid = 0, have_gid = 0;
    if (!FieldNumber(line, 2, &have_uid) || !FieldNumber(line, 3, &have_gid)) continue;
    if (by_name ? !FieldIs(line, 0, o->user) : have_uid != uid) continue;
    o->uid = static_cast<uid_t>(have_uid);
    o->gid = static_cast<gid_t>(have_gid);
    size_t n = 0;
    const char* home = Field(line, 5, &n);
    if (n < sizeof g_home) {
      memcpy(g_home, home, n);
      g_home[n] = 0;
      o->home = g_home;
    }
    return true;
  }
  return false;
}

}  // namespace

void FindIdentity(Options* o) {
  o->uid = geteuid();
  o->gid = getegid();
  if (o->user[0] == 0) {
    if (o->uid == 0) Die("--user is needed when the shim is root: the database must not run as root");
    FindUser(o, false, o->uid);
    o->uid = geteuid();
    o->gid = getegid();
    return;
  }
  int64_t uid = 0, gid = 0;
  const char* colon = strchr(o->user, ':');
  if (colon != nullptr) {
    char text[20] = {};
    if (colon - o->user < 19) memcpy(text, o->user, static_cast<size_t>(colon - o->user));
    if (!ParseNumber(text, 1, 4294967293, &uid) || !ParseNumber(colon + 1, 0, 4294967293, &gid))
      Die("--user: expected NAME or UID:GID, not ", o->user);
    o->uid = static_cast<uid_t>(uid);
    o->gid = static_cast<gid_t>(gid);
  } else if (!FindUser(o, true, 0)) {
    Die("--user: not in /etc/passwd: ", o->user);
  } else {
    ReadGroups(o->user, o);
  }
  if (o->uid == 0) Die("--user: the database must not run as root");
  o->drop = geteuid() == 0;
  if (!o->drop && o->uid != geteuid())
    Die("--user: only root can run the database as another user: ", o->user);
}

}  // namespace mainstay::shimd
