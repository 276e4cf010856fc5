#include "lib/engine/postgres/sql/session_options.h"

#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::engine::postgres {

std::string SessionOptions(int major) {
  std::string out =
      "-c search_path=pg_catalog,pg_temp -c role=none -c default_transaction_isolation=read\\ committed"
      " -c default_transaction_read_only=off -c synchronous_commit=local -c DateStyle=ISO -c "
      "exit_on_error=off"
      " -c jit=off -c idle_in_transaction_session_timeout=0 -c local_preload_libraries=";
  if (HasIdleSessionTimeout(major)) out += " -c idle_session_timeout=0";
  if (HasTransactionTimeout(major)) out += " -c transaction_timeout=0";
  return out;
}

std::string SuperuserOptions(int major) {
  std::string out = " -c session_preload_libraries=";
  if (HasLoginTriggers(major)) out += " -c event_triggers=off";
  return out;
}

}  // namespace mainstay::engine::postgres
