#include "agent/runtime/open_files_watch.h"

#include <system_error>

#include "absl/strings/str_cat.h"
#include "lib/problem/cluster.h"
#include "lib/shim/open_files.h"

namespace mainstay::agent {
namespace {

// RabbitMQ 3 refuses clients before all files are used: at about 85 % of a limit of 1,024.
constexpr int kOpenFilesWarningPercent = 80;

std::string OpenFilesWarning(const shim::wire::OpenFiles& files) {
  if (files.percent < kOpenFilesWarningPercent) return "";
  return absl::StrCat(
      "The server uses about ", files.percent, " % of its limit of ", files.limit,
      " open files; at the limit it refuses clients and may crash. Close leaked connections, or ",
      files.limit < files.hard_limit
          ? absl::StrCat("set MAINSTAY_SHIM_OPEN_FILES in the shim's environment (the hard limit allows ",
                         files.hard_limit, ")")
          : "raise the hard limit (LimitNOFILE of the shim's systemd unit, or of the container runtime)",
      " and restart the shim.");
}

}  // namespace

void OpenFilesWatch::Poll(Worker* worker, const std::string& shim_socket) {
  if (asking_) return;
  asking_ = worker->Run([this, shim_socket] {
    const auto files = shim::AskOpenFiles(shim_socket, BootClock().Now() + std::chrono::seconds(1));
    loop_->Post([this, files] {
      asking_ = false;
      const problem::List before = board_->Problems();
      Report(files);
      if (board_->Problems() != before) on_change_();
    });
  });
}

void OpenFilesWatch::Report(const absl::StatusOr<shim::wire::OpenFiles>& files) {
  // A shim that is gone has its own warning, and an older one cannot measure.
  if (absl::IsUnavailable(files.status())) {
    unreadable_.Add("", loop_->Now());
    return board_->Forget(problem::kOpenFiles);
  }
  std::string error(files.status().message());
  if (files.ok() && files->error != 0)
    error = absl::StrCat("the shim cannot read /proc: ", std::generic_category().message(files->error));
  unreadable_.Add(error, loop_->Now());
  if (error.empty()) {
    board_->Set(problem::kOpenFiles, OpenFilesWarning(*files));
  } else if (!unreadable_.Lasting().empty()) {
    board_->Unknown(problem::kOpenFiles, error);
  }
}

}  // namespace mainstay::agent
