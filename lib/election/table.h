// The election's state machine as a table with one row per transition, modelled on pg_auto_failover's fsm.c.
// The log, the audit log, `mainstay why` and `mainstay fsm` print a row's sentence.
//
// Rows are tried from the top; the first whose phase and condition fit fires;
// then again from the top, until none fits.
//
// Comments cite the rules R, Q and S of docs/ARCHITECTURE.md.
#ifndef MAINSTAY_LIB_ELECTION_TABLE_H_
#define MAINSTAY_LIB_ELECTION_TABLE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "lib/election/state.h"

namespace mainstay::election {

struct Context;  // state, now and actions of the running Step (core_internal.h)

struct Row {
  const char* id;        // "replica.suspect"
  uint32_t from;         // bit set of phases (1 << Phase)
  const char* when;      // the condition, for display
  const char* sentence;  // what is done and why, for display
  const char* to;        // target phases, for display and the diagram: "freezing", or "" (stays)
  bool quiet;            // house-keeping: not worth a decision record each time
  bool (*condition)(const Context&);
  void (*action)(Context&);
};

const std::vector<Row>& Table();

std::string TableAsText();
std::string TableAsJson();
std::string TableAsMermaid();

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_TABLE_H_
