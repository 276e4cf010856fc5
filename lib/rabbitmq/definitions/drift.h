// Drift between the declared topology and the broker's, and what must be imported or removed to repair it.
//
//   WantedDefinitions wanted = ResolveUsers(topology, actual, ReadSecretFile);  // declared_users.h
//   Comparison c = Compare(wanted.definitions, topology.absent, actual, /*only_missing=*/false);
//   for (const Drift& d : c.drift) Report(d.ToString());       // "queue orders in vhost shop: is missing"
//
// Undeclared objects are neither reported nor touched. Differences that cannot be changed in place (a queue's
// arguments) are only reported.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DRIFT_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DRIFT_H_

#include <string>
#include <vector>

#include "lib/base/json.h"

namespace mainstay::rabbitmq {

struct Drift {
  std::string object;   // "queue orders in vhost shop"
  std::string problem;  // "is missing", "durable is false, declared true"
  bool repairable = true;
  std::string ToString() const;
};

struct Removal {
  std::string kind;  // as in the definitions: "queues"
  Json object;
};

struct Comparison {
  std::vector<Drift> drift;
  Json repair;  // definitions to import
  std::vector<Removal> removals;
};

// With `only_missing`, existing objects stay unchanged and their differences are reported as not repairable.
Comparison Compare(const Json& wanted, const Json& absent, const Json& actual, bool only_missing);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DRIFT_H_
