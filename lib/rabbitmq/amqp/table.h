// Converts AMQP tables (message headers) to text.
//
// Strings are kept, lists of character codes (Erlang strings) become text, and other lists and tables become
// JSON. Bounded: 64 entries, 2 KiB a value, 4 levels.
#ifndef MAINSTAY_LIB_RABBITMQ_AMQP_TABLE_H_
#define MAINSTAY_LIB_RABBITMQ_AMQP_TABLE_H_

#include <string>
#include <utility>
#include <vector>

struct amqp_table_t_;

namespace mainstay::amqp {

std::vector<std::pair<std::string, std::string>> TableText(const amqp_table_t_& table);

}  // namespace mainstay::amqp

#endif  // MAINSTAY_LIB_RABBITMQ_AMQP_TABLE_H_
