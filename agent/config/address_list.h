// Parses the database's listen addresses (listen_addresses, bind). PostgreSQL requires commas between them
// and Redis spaces; the configuration accepts both, and each server gets its own format.
#ifndef MAINSTAY_AGENT_CONFIG_ADDRESS_LIST_H_
#define MAINSTAY_AGENT_CONFIG_ADDRESS_LIST_H_

#include <string>
#include <vector>

namespace mainstay::agent {

// "[::1], 127.0.0.1" -> "::1", "127.0.0.1"; each once.
std::vector<std::string> SplitAddresses(const std::string& text);
// Returns "" or the problem, such as "has a port". With `redis`, its notations -::1 and ::* are valid.
std::string CheckListenHost(const std::string& host, bool redis);

// These return the list in the server's own format.
std::string PostgresqlAddresses(const std::string& text);
std::string RedisAddresses(const std::string& text);
std::string RabbitmqAddress(const std::string& text);  // one: "[::1]" -> "::1"
bool IsIpAddress(const std::string& text);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_ADDRESS_LIST_H_
