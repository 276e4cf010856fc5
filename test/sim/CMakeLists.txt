# The simulation of whole clusters. The same sources run on the product's core and on one with injected bugs.
file(GLOB bug_core CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/lib/election/*.cc)
add_library(mainstay_election_bugs STATIC EXCLUDE_FROM_ALL ${bug_core})
target_compile_definitions(mainstay_election_bugs PUBLIC MAINSTAY_INJECTED_BUGS=1)
target_include_directories(mainstay_election_bugs PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(mainstay_election_bugs PUBLIC mainstay::base PRIVATE mainstay_flags)
mainstay_unity(mainstay_election_bugs 9)  # built, never edited

# Compiled once: a world never asks InjectedBug(), it reads its plan, and `InjectBug` tells the core.
add_library(mainstay_sim_world OBJECT agent.cc database.cc streaming.cc engine.cc faults.cc follow.cc invariants.cc liveness.cc
            admin.cc copies.cc foreign.cc sites.cc source.cc plan.cc draw.cc profiles.cc upgrade.cc runner.cc shim.cc snapshots.cc standbys.cc storage.cc store.cc trace.cc world.cc)
target_link_libraries(mainstay_sim_world PUBLIC mainstay::base PRIVATE mainstay_flags)
mainstay_unity(mainstay_sim_world "")
add_library(mainstay_sim STATIC $<TARGET_OBJECTS:mainstay_sim_world> bug_off.cc)
set(core mainstay::election)
if(MAINSTAY_QUICK)  # the product's core is not optimised there
  set(core mainstay_election_fast)
  add_library(${core} STATIC EXCLUDE_FROM_ALL ${bug_core})
  target_link_libraries(${core} PUBLIC mainstay::base PRIVATE mainstay_flags)
  mainstay_unity(${core} "")
  mainstay_fast(${core})
endif()
target_link_libraries(mainstay_sim PUBLIC ${core} PRIVATE mainstay_flags)
add_library(mainstay_sim_bugs STATIC EXCLUDE_FROM_ALL $<TARGET_OBJECTS:mainstay_sim_world> bug_on.cc)
target_link_libraries(mainstay_sim_bugs PUBLIC mainstay_election_bugs PRIVATE mainstay_flags)
foreach(t mainstay_sim_world mainstay_sim mainstay_sim_bugs)
  mainstay_fast(${t})
endforeach()
if(NOT MAINSTAY_SANITIZE)
  target_compile_options(mainstay_election_bugs PRIVATE -O1)  # finds its bugs in a second; a third less to compile than -O2
endif()

add_executable(mainstay-sim main.cc)
target_link_libraries(mainstay-sim PRIVATE mainstay_sim mainstay_flags)
add_executable(mainstay-sim-bugs EXCLUDE_FROM_ALL main.cc)
target_link_libraries(mainstay-sim-bugs PRIVATE mainstay_sim_bugs mainstay_flags)

mainstay_test(NAME sim_test SOURCES sim_test.cc DEPS mainstay_sim LABELS sim TIMEOUT 600)
mainstay_test(NAME sim_bugs_test SOURCES injected_bugs_test.cc DEPS mainstay_sim_bugs LABELS sim_bugs TIMEOUT 900)
