// The transport between brokers, of Erlang distribution and of the streams' replication.
//
// The first line of rabbitmq.conf names it, unless it is plain IPv4. The shim then gives the broker the
// arguments in DATA_DIR.args. Every start rewrites rabbitmq.conf, also that of an older agent, so that line is
// true of the running broker, or else of the last one.
#ifndef MAINSTAY_LIB_RABBITMQ_CONF_DISTRIBUTION_H_
#define MAINSTAY_LIB_RABBITMQ_CONF_DISTRIBUTION_H_

#include <string>

#include "absl/status/statusor.h"

namespace mainstay::rabbitmq {

struct Distribution {
  bool tls = false;
  bool ipv6 = false;
  bool needs_arguments() const { return tls || ipv6; }
};

std::string DistributionLine(Distribution distribution);  // with its line break, or ""
absl::StatusOr<Distribution> LastDistribution(const std::string& data_dir);

// Whether Erlang's arguments and RabbitMQ's scripts take this path without quoting.
bool IsPlainPath(const std::string& data_dir);
// Writes the arguments, the files that they name, and DATA_DIR.env for rabbitmqctl. `tls_name` is the DNS name
// that each side must find in the other's certificate.
absl::Status WriteDistribution(const std::string& data_dir, Distribution distribution,
                               const std::string& tls_name);

// The broker's checked copies: chain and key in one file, and the CAs.
std::string KeyPairPath(const std::string& data_dir);
std::string CaPath(const std::string& data_dir);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_DISTRIBUTION_H_
