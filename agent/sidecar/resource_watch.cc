#include "agent/sidecar/resource_watch.h"

#include <utility>

#include "lib/base/file.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {

void CheckResources(Loop* loop, Worker* worker, ResourceSources sources,
                    std::function<void(std::vector<std::string>, const DiskSpace&)> found) {
  CertificateDates dates;
  if (sources.tls != nullptr) {
    const auto material = sources.tls->Current();
    dates = {material->issued, material->expires, material->ca_issued, material->ca_expires};
  }
  worker->Run([loop, dates, sources = std::move(sources), found = std::move(found)]() mutable {
    const DiskSpace room = VolumeSpace(DirName(sources.data_dir));
    const rpc::TlsDates server = rpc::DatesOf(sources.server_certificate());
    dates.server_issued = server.issued;
    dates.server_expires = server.expires;
    loop->Post([dir = sources.data_dir, dates, room, found = std::move(found)] {
      found(ResourceWarnings(dir, room, dates, UnixMillis() / 1000), room);
    });
  });
}

}  // namespace mainstay::agent
