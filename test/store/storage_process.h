// A server of test/store as a process of this test, and its control.
#ifndef MAINSTAY_TEST_STORE_STORAGE_PROCESS_H_
#define MAINSTAY_TEST_STORE_STORAGE_PROCESS_H_

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "lib/base/json.h"
#include "lib/base/random.h"
#include "lib/net/http_client.h"

namespace mainstay::store {

inline MonoTime In(Duration d) { return BootClock().Now() + d; }

// A directory of its own, removed at the end.
class TempDir {
 public:
  TempDir() : path_(std::filesystem::temp_directory_path() / ("objects-" + RandomHex(8))) {
    std::filesystem::create_directories(path_);
  }
  ~TempDir() { std::filesystem::remove_all(path_); }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;
  std::string path() const { return path_.string(); }
  void Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path file = path_ / name;
    std::ofstream(file, std::ios::binary) << text;
    std::filesystem::permissions(file,
                                 std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  }

 private:
  std::filesystem::path path_;
};

class StorageProcess {
 public:
  // `script`: such as s3_server.py
  explicit StorageProcess(const std::string& script) {
    const std::string path = "test/store/" + script;
    int in[2], out[2];
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) abort();
    pid_ = fork();
    if (pid_ == 0) {
      dup2(in[0], 0);
      dup2(out[1], 1);
      execlp("env", "env", "python3", path.c_str(), nullptr);
      _exit(127);
    }
    close(in[0]);
    close(out[1]);
    input_ = in[1];
    std::string line;
    for (char c = 0; read(out[0], &c, 1) == 1 && c != '\n';) line += c;
    close(out[0]);
    port_ = std::atoi(line.c_str());
    if (port_ == 0) abort();  // run from the top of the repository
  }
  ~StorageProcess() {
    close(input_);
    waitpid(pid_, nullptr, 0);
  }
  StorageProcess(const StorageProcess&) = delete;
  StorageProcess& operator=(const StorageProcess&) = delete;

  std::string endpoint() const { return absl::StrCat("http://127.0.0.1:", port_); }
  // What the server answers: its requests since the last call, and what it has.
  Json Control(const Json& wanted) const {
    net::HttpClient client({.url = *net::ParseUrl(endpoint())});
    const std::string text = wanted.dump();
    const auto answer =
        client.Send({.method = "POST", .target = "/_control", .body = net::Content::OfText(text)},
                    In(std::chrono::seconds(10)));
    if (!answer.ok()) abort();
    return Json::parse(answer->body);
  }
  const TempDir keys;  // the directory of credentials

 private:
  pid_t pid_ = -1;
  int input_ = -1;
  int port_ = 0;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_TEST_STORE_STORAGE_PROCESS_H_
