// Turns an inspection of a node (lib/rabbitmq/control/inspection.h) into warnings. Pure.
#ifndef MAINSTAY_LIB_RABBITMQ_PROBE_INSPECTION_NOTES_H_
#define MAINSTAY_LIB_RABBITMQ_PROBE_INSPECTION_NOTES_H_

#include <string>
#include <vector>

#include "lib/rabbitmq/control/inspection.h"

namespace mainstay::rabbitmq {

// `plugins`: those that the next start enables.
std::vector<std::string> InspectionNotes(const Inspection& found, const std::vector<std::string>& plugins);

// Why the node should get no clients; "": it should. Readiness holds for all virtual hosts alike, so a node
// stays ready if the clients of those that run would have nowhere else to go.
std::string WhyVhostsKeepClientsAway(const Inspection& found, const std::string& probe_vhost);

// The first eight names, and how many more there are.
std::string Names(std::vector<std::string> names);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_PROBE_INSPECTION_NOTES_H_
