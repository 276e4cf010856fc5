// What each engine is called and what it can do. Code that is shared between engines asks a description
// and does not compare names.
//
//   if (!engine::Describe(status.engine()).has_primary) ...
//
// An agent sends only its engine's name, so the command line and the coordinator may meet a name that they
// do not know. It gets the defaults: a database with a primary and nothing special.
#ifndef MAINSTAY_LIB_ENGINE_DESCRIPTION_H_
#define MAINSTAY_LIB_ENGINE_DESCRIPTION_H_

#include "absl/strings/string_view.h"

namespace mainstay::engine {

struct Description {
  absl::string_view name;     // in the configuration, the status and the audit log
  absl::string_view section;  // of the configuration (agent/config/section.h); forks share one
  absl::string_view logger;   // of its server's log lines; "": the name

  // Words for people.
  absl::string_view leader = "primary";       // the member that holds the lock
  absl::string_view log = "replication log";  // what a position is measured in
  absl::string_view backup_hint;              // what to use in place of `mainstay backup`, if anything

  bool has_server = true;        // a shim runs it
  bool has_primary = true;       // false: every member accepts writes, and the leader only does maintenance
  bool has_timelines = false;    // positions are LSNs on a timeline, not plain offsets
  bool has_backups = false;      // the sections backup and restore apply
  bool has_stream = false;       // they are snapshots and the replication stream, not files and WAL
  bool has_definitions = false;  // without backups of data, it keeps its definitions at backup.url
  bool has_dumps = false;        // `mainstay dump`
  bool has_source = false;       // the section source, `mainstay promote` and `mainstay demote` apply
  bool has_upgrade = false;      // the section upgrade and `mainstay upgrade` apply
  bool has_wal_volume = false;   // its own metrics report the data's volume and that one
  bool volatile_data = false;    // a server that restarts may come back with older data, or none
};

inline constexpr Description kPostgresql = {.name = "postgresql",
                                            .section = "postgresql",
                                            .logger = "postgres",
                                            .log = "WAL",
                                            .has_timelines = true,
                                            .has_backups = true,
                                            .has_dumps = true,
                                            .has_source = true,
                                            .has_upgrade = true,
                                            .has_wal_volume = true};
inline constexpr Description kRedis = {.name = "redis",
                                       .section = "redis",
                                       .has_backups = true,
                                       .has_stream = true,
                                       .has_source = true,
                                       .volatile_data = true};
inline constexpr Description kValkey = {.name = "valkey",
                                        .section = "redis",
                                        .has_backups = true,
                                        .has_stream = true,
                                        .has_source = true,
                                        .volatile_data = true};
inline constexpr Description kRabbitmq = {
    .name = "rabbitmq",
    .section = "rabbitmq",
    .leader = "leader",
    .backup_hint = "`mainstay broker backup` keeps RabbitMQ's definitions",
    .has_primary = false,
    .has_definitions = true};
inline constexpr Description kFake = {.name = "fake", .section = "postgresql", .has_server = false};  // tests
inline constexpr Description kUnknown = {};

inline constexpr const Description* kEngines[] = {&kPostgresql, &kRedis, &kValkey, &kRabbitmq, &kFake};

inline const Description& Describe(absl::string_view name) {
  for (const Description* known : kEngines) {
    if (known->name == name) return *known;
  }
  return kUnknown;
}

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_DESCRIPTION_H_
