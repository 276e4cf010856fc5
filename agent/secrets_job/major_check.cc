#include "agent/secrets_job/major_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace mainstay::secrets_job {
namespace {

// The image of the data's version, as upgrade.from takes it.
std::string ImageOfData(int data, const InPlace& wanted, const Versions& have) {
  if (data != have.major) {
    const bool named = !have.from.empty() && (have.from_major == 0 || have.from_major == data);
    return named ? have.from : absl::StrCat(data);
  }
  const size_t at = std::min(have.image.find('@'), have.image.size());
  std::string value = have.tag.empty() ? absl::StrCat(data, have.image.substr(at)) : have.tag;
  const std::string repository = have.image.substr(0, have.tag.empty() ? at : have.image.rfind(':'));
  if (repository.empty() || repository == wanted.repository) return value;
  return absl::StrCat(repository, ":", value);
}

std::string TagOf(std::string image) {
  image.resize(std::min(image.find('@'), image.size()));
  const size_t colon = image.rfind(':');
  return colon == std::string::npos ? image : image.substr(colon + 1);
}

}  // namespace

absl::Status CheckMajor(const std::string& name, const InPlace& wanted, const Versions& have) {
  if (wanted.major == 0) return absl::OkStatus();
  const bool recorded = have.recorded_data != 0;
  int data = have.from.empty() ? have.major : have.from_major;
  if (recorded) data = have.recorded_data;
  // The pod's first start checks an upgrade.from that tells no version.
  const auto brings = [&](int major) {
    return !wanted.from.empty() && (wanted.from_major == 0 || wanted.from_major == major);
  };
  const auto refuse = [](const auto&... words) {
    return absl::FailedPreconditionError(absl::StrCat(words...));
  };
  const std::string image = ImageOfData(data, wanted, have);
  const std::string is =
      absl::StrCat(name, " has data of version ", data, ", and these values want ", wanted.major);
  const std::string keep = absl::StrCat(". To keep the version, set image.tag=", TagOf(image));
  if (wanted.major < data) {
    return refuse(is, ". Its data are of no use to an older major version",
                  have.held.empty() ? "" : ", unless you first run `mainstay upgrade --undo --accept-loss`",
                  keep);
  }
  if (!have.held.empty() && !brings(have.recorded_from)) {
    return refuse(have.held, " keeps the data of PostgreSQL ", have.recorded_from,
                  " for `mainstay upgrade --undo`, and needs their programs: leave upgrade.from as it is, or "
                  "run `mainstay upgrade --finish` first");
  }
  if (!have.from.empty() && !recorded && wanted.from.empty() && wanted.major == have.major) {
    return refuse(name, " has not been upgraded to PostgreSQL ", wanted.major,
                  " yet: keep upgrade.from=", have.from,
                  ", or set image.tag back too. If its data do have that version, as in a cluster that began "
                  "with it, set updateStrategy.allowMajorChange=true once");
  }
  if (wanted.major == data) {
    if (wanted.from.empty() || (recorded && brings(have.recorded_from))) return absl::OkStatus();
    return refuse(name, " has data of PostgreSQL ", data, " already: remove upgrade.from");
  }
  if (data == 0 || brings(data)) return absl::OkStatus();
  return refuse(is, ". To upgrade its data, set upgrade.from=", image, keep);
}

}  // namespace mainstay::secrets_job
