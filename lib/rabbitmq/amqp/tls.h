// TLS for AMQP connections, configured directly on librabbitmq 0.11's OpenSSL context: TLS 1.2 or later, and
// the certificate is always verified. OpenSSL checks the server name, because the library cannot match IP
// addresses in certificates. Only for lib/rabbitmq/amqp.
//
// Errors include OpenSSL's reason.
#ifndef MAINSTAY_LIB_RABBITMQ_AMQP_TLS_H_
#define MAINSTAY_LIB_RABBITMQ_AMQP_TLS_H_

#include <string>

#include "lib/rabbitmq/amqp/text/probe_status.h"

struct amqp_socket_t_;

namespace mainstay::amqp {

// Files (PEM) are read at each connection: they are renewed while the agent runs.
struct TlsFiles {
  std::string ca;    // CA of the broker's certificate
  std::string cert;  // client certificate; "": none
  std::string key;
  std::string server_name;  // what the broker's certificate must name: a DNS name or an address
};

// To be called before the socket is opened.
ProbeError PrepareTls(amqp_socket_t_* socket, const TlsFiles& files);
// Why the handshake on this thread just failed.
std::string TlsProblem(amqp_socket_t_* socket);

}  // namespace mainstay::amqp

#endif  // MAINSTAY_LIB_RABBITMQ_AMQP_TLS_H_
