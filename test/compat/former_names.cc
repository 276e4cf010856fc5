// A driver of the core as a program had it before names changed. Compiling it is the test: nobody runs it. Do not bring it up to date.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/core.h"
#include "lib/election/event.h"
#include "lib/election/mistake.h"
#include "lib/election/record.h"
#include "lib/election/settings.h"
#include "lib/election/state.h"
#include "lib/election/table.h"
#include "lib/lease/bounded_worker.h"
#include "lib/lease/elector.h"
#include "lib/lease/file_store.h"
#include "lib/lease/memory_store.h"

namespace compat {

using namespace std::chrono_literals;
namespace election = mainstay::election;
namespace lease = mainstay::lease;

struct Database {
  std::string kept;  // beside the data
  int64_t reign = 0;
};

election::Memory Load(const Database& database) {
  std::string problem;
  std::optional<election::Memory> memory = election::DecodeMemory(database.kept, &problem);
  return memory.value_or(election::Memory{.max_epoch = 1, .promised_to = "a"});
}

election::EngineDone Do(Database* database, const election::Engine& op) {
  election::EngineDone done;
  done.id = op.id;
  done.op = op.op;
  switch (op.op) {
    case election::EngineOp::kFound:
      done.system_id = "1";
      break;
    case election::EngineOp::kFreeze:
      done.reign = database->reign;
      [[fallthrough]];
    default:
      database->kept = election::EncodeMemory(op.memory);
  }
  done.ok = true;
  return done;
}

mainstay::MonoTime Run(Database* database, std::shared_ptr<const election::Settings> settings,
                       mainstay::MonoTime now) {
  election::State state = election::Start(std::move(settings), Load(*database), now);
  election::DbReport report;
  report.reign = database->reign;
  election::Result result = election::Step(std::move(state), report, now);
  for (const election::Action& action : result.actions) {
    if (const auto* engine = std::get_if<election::Engine>(&action))
      result = election::Step(std::move(result.state), Do(database, *engine), now);
    if (const auto* decision = std::get_if<election::Decision>(&action)) database->kept = decision->sentence;
  }
  const election::Memory& memory = result.state.memory;
  const election::Engine& under_way = result.state.engine;
  if (election::Mistake(election::M::kNone) || memory.fenced || under_way.id != 0) return now;
  return result.wake;
}

bool Lead(const std::string& directory) {
  auto store = lease::FileStore::Open(directory);
  if (!store.ok()) return false;
  lease::ElectorOptions options;
  options.cluster = "c", options.name = "a";
  options.lease = 2s, options.validity = 1200ms, options.act = 500ms, options.renew = 300ms;
  lease::ElectorCallbacks callbacks;
  callbacks.on_started = [](const lease::Permission& permission) { static_cast<void>(permission.epoch()); };
  auto elector = lease::Elector::Create(store->get(), options, std::move(callbacks));
  return elector.ok() && (*elector)->RunUntil([] { return true; });
}

bool Inspect(const election::Document& document, const election::State& state, lease::BoundedWorker* worker) {
  const election::Decoded decoded = election::Decode(document);
  const election::State::Yielded& yielded = state.yielded;
  return decoded.record && yielded.times == 0 && state.wish != election::Durability::kAsync &&
         worker->Run([] {}, state.next_attempt) == lease::BoundedWorker::Ran::kDone;
}

static_assert(std::is_copy_constructible_v<election::EngineDone> &&
              std::is_copy_assignable_v<election::DbReport>);

}  // namespace compat
