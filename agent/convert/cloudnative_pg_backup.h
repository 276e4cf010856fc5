// CloudNativePG's backups, which are spread over a Cluster, an ObjectStore and ScheduledBackups.
#ifndef MAINSTAY_AGENT_CONVERT_CLOUDNATIVE_PG_BACKUP_H_
#define MAINSTAY_AGENT_CONVERT_CLOUDNATIVE_PG_BACKUP_H_

#include <string>
#include <vector>

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// The specs of the file's objects of a kind that belong to this cluster: `path` in them holds `name`.
std::vector<Field> Companions(Conversion* c, View kind, View path, const std::string& name);
void TakeCnpgBackup(Conversion* c, Field spec);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_CLOUDNATIVE_PG_BACKUP_H_
