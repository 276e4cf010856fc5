// Logins by LDAP, as the last rule of postgresql.hba.
#ifndef MAINSTAY_AGENT_CONVERT_LDAP_H_
#define MAINSTAY_AGENT_CONVERT_LDAP_H_

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// `ldap`: that section of CloudNativePG or Bitnami. If any part cannot be taken, the rule rejects its clients, who
// would otherwise log in with their roles' passwords.
void TakeLdap(Conversion* c, Field ldap);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_LDAP_H_
