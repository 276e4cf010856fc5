#include "lib/engine/postgres/binaries.h"

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::engine::postgres {

Binaries::Binaries(const DataDir& dir, shim::Client& shim) : dir_(dir), shim_(shim) {}

absl::StatusOr<int> Binaries::BinaryMajor(MonoTime deadline) {
  if (binary_major_ != 0) return binary_major_;
  shim::ToolRequest request;
  request.tool = shim::Tool::kControldata;
  request.args = {"--version"};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, shim_.RunTool(request, nullptr, deadline));
  if (!result.ok())
    return absl::InternalError(
        absl::StrCat("pg_controldata --version: ", result.Describe(), ": ", Cut(result.err, 200)));
  MAINSTAY_ASSIGN_OR_RETURN(binary_major_, MajorOfVersionText(result.out));
  return binary_major_;
}

int Binaries::ConfMajor() const { return binary_major_ != 0 ? binary_major_ : dir_.Major().value_or(15); }

absl::Status Binaries::CheckVersions(MonoTime deadline) {
  if (binary_major_ != dir_.Major().value_or(binary_major_)) binary_major_ = 0;  // the shim may have two
  MAINSTAY_ASSIGN_OR_RETURN(const int binaries, BinaryMajor(deadline));
  const absl::Status fits = CheckMajors(binaries);
  if (!fits.ok()) binary_major_ = 0;  // the shim may come back with other binaries
  return fits;
}

absl::Status Binaries::CheckMajors(int binaries) const {
  MAINSTAY_RETURN_IF_ERROR(CheckKnownMajor(binaries, "the server's binaries (Kubernetes: image.tag)"));
  if (dir_.Empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const int data, dir_.Major());
  if (data == binaries) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the data in ", dir_.path(), " are from PostgreSQL ", data, ", the binaries from ", binaries,
      ": start ", data, " again (Kubernetes: image.tag). To change the version, see docs/MAJOR_UPGRADE.md"));
}

absl::StatusOr<ControlData> Binaries::ReadControlData(const std::string& dir, MonoTime deadline) {
  shim::ToolRequest request;
  request.tool = shim::Tool::kControldata;
  request.args = {dir};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, shim_.RunTool(request, nullptr, deadline));
  if (!result.ok()) {
    return absl::DataLossError(
        absl::StrCat("pg_controldata ", dir, ": ", result.Describe(), ": ", Cut(result.err, 200)));
  }
  return ParseControlData(result.out);
}

}  // namespace mainstay::engine::postgres
