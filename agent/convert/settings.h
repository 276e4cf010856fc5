// Rules for the servers' own settings. What the agent would refuse is found by the agent's own checks.
#ifndef MAINSTAY_AGENT_CONVERT_SETTINGS_H_
#define MAINSTAY_AGENT_CONVERT_SETTINGS_H_

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// How a server's configuration file is written, and which of its parameters the chart takes.
struct Dialect {
  View rules;               // for Conversion::Apply, before the parameters are taken one by one
  bool has_equals = true;   // between name and value, besides blanks
  bool keeps_case = false;  // of names
  std::string (*bare_value)(View text) = nullptr;  // without its quotes and the comment after it
  void (*take)(Conversion* c, Field entry) = nullptr;
};
extern const Dialect kPostgresqlDialect, kRedisDialect, kRabbitmqDialect;

// Parameters as a map, as a list of lines, or as the text of the server's configuration file. Later ones
// replace earlier ones.
void TakeParameters(Conversion* c, Field parameters);
// Sets a parameter that the source sets by itself, unless the values have it.
void DefaultParameter(Conversion* c, View name, View value);
void RemarkOnMaxmemory(Conversion* c);

// Lines of pg_hba.conf, as a list or a text. TLS must have been converted. `complete`: the source admitted
// nobody else.
void TakeHba(Conversion* c, Field lines, bool complete);
// For a field that said who may log in, and cannot be taken: ends postgresql.hba with a reject.
void RejectOtherClients(Conversion* c, Field field, View why);
// Adds to shared_preload_libraries; `libraries` is a list, or a text with commas.
void TakeLibraries(Conversion* c, Field libraries);
// Adds to RabbitMQ's plugins; `plugins` is a list, or a text with blanks or commas. TLS must have been converted.
void TakePlugins(Conversion* c, Field plugins);
// The name of RabbitMQ's default user. Returns true if the chart takes it.
bool TakeBrokerUser(Conversion* c, Field name);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_SETTINGS_H_
