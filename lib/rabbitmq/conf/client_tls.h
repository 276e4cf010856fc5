// The settings that offer TLS to the clients of AMQP and of the enabled plugins, and that close plain text.
//
// Listeners that the user has configured are left alone: a second one might be reachable where theirs is not.
#ifndef MAINSTAY_LIB_RABBITMQ_CONF_CLIENT_TLS_H_
#define MAINSTAY_LIB_RABBITMQ_CONF_CLIENT_TLS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace mainstay::rabbitmq {

struct ClientTls {
  std::string key_pair;  // the file; "": the broker has no certificate of Mainstay
  std::string bind;      // of AMQP with TLS
  uint16_t port = 0;     // likewise; 0: nothing is offered, for no protocol
  bool required = false;
  bool ipv6 = false;  // HTTP listeners take only IPv4 by default, with or without TLS
  // A port that another program has would keep the broker from starting. Null: none is taken.
  std::function<bool(const std::string& host, uint16_t port)> taken;
};

// Lines for rabbitmq.conf, none of which is in `parameters`. Taken ports are named in comments.
std::string ClientTlsConf(const ClientTls& tls, const std::map<std::string, std::string>& parameters,
                          const std::vector<std::string>& plugins);
// Those ports, from a rabbitmq.conf.
std::vector<std::string> TakenTlsPorts(const std::string& conf);
// Whether this parameter makes a plugin listen in plain text.
bool OpensPlainListener(const std::string& name, const std::string& value);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_CLIENT_TLS_H_
