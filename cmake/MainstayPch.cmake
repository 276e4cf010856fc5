# Precompiled headers: what nearly every file includes is read once for the libraries and once for the tests. The debug preset has none,
# so a file that forgets an include is found by it (and by clang-tidy, which takes the option away again).
#
#   mainstay_use_pch(mainstay_election libraries)    after the target has its sources; `tests` adds GoogleTest
#
# The quick build has a third one, `agent`, with precompiled.h. It takes the place of `libraries` for all that is not installed.
#
# g++ refuses a precompiled header that was made with other options (-fPIC against -fPIE), and crashes with one of another -O level:
# a target with options of its own (mainstay_fast) must not use it. The presets with clang turn it on themselves.
string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}" MATCHES "-O[2s]" AND NOT MAINSTAY_SANITIZE
    AND NOT MAINSTAY_EMBEDDED)
  option(MAINSTAY_PCH "Precompiled headers" ON)
else()
  option(MAINSTAY_PCH "Precompiled headers" OFF)
endif()

# ccache takes part when it is told that a precompiled header is what its .sum says.
if(MAINSTAY_PCH AND CMAKE_CXX_COMPILER_LAUNCHER MATCHES "ccache$")
  list(TRANSFORM CMAKE_CXX_COMPILER_LAUNCHER REPLACE "^(CCACHE_BASEDIR=.*)$" "CCACHE_SLOPPINESS=pch_defines,time_macros;CCACHE_PCH_EXTSUM=1;\\1")
endif()
if(MAINSTAY_PCH AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-Xclang -fno-pch-timestamp>")
  # Or ccache would first preprocess each file, without the precompiled header: a second each. In this mode it
  # ignores -I for a file without that header, and would hand one checkout the objects of another's unity files.
  list(TRANSFORM CMAKE_CXX_COMPILER_LAUNCHER REPLACE "^CCACHE_PCH_EXTSUM=1$" "CCACHE_DEPEND=1;CCACHE_NAMESPACE=${PROJECT_SOURCE_DIR}")
endif()

set(MAINSTAY_PCH_LIBRARIES <algorithm> <array> <atomic> <chrono> <condition_variable> <cstdint> <deque> <fstream> <functional> <map>
  <memory> <mutex> <optional> <set> <sstream> <string> <thread> <unordered_map> <utility> <variant> <vector>
  <absl/status/status.h> <absl/status/statusor.h> <absl/strings/match.h> <absl/strings/numbers.h> <absl/strings/str_cat.h>
  <absl/strings/str_format.h> <absl/strings/str_join.h> <absl/strings/str_split.h> <absl/strings/string_view.h>)
# clang reads only what a file uses of a precompiled header, and instantiates templates in it: there, more is better.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  list(APPEND MAINSTAY_PCH_LIBRARIES <filesystem> <future> <random> <absl/time/time.h> <nlohmann/json.hpp>)
  set(protobuf <google/protobuf/duration.pb.h> <google/protobuf/generated_message_bases.h> <google/protobuf/map_entry.h>
    <google/protobuf/map_field_inl.h> <google/protobuf/timestamp.pb.h> <google/protobuf/wire_format.h>)
  if(Protobuf_CONFIG)  # newer than Debian's, and the newest have no such header
    list(REMOVE_ITEM protobuf <google/protobuf/map_field_inl.h>)
  endif()
  if(MAINSTAY_AGENT AND MAINSTAY_QUICK AND MAINSTAY_MOLD)
    set(MAINSTAY_PCH_AGENT ${protobuf} ${PROJECT_SOURCE_DIR}/cmake/precompiled.h)
  elseif(MAINSTAY_AGENT)
    list(APPEND MAINSTAY_PCH_LIBRARIES ${protobuf})
  endif()
endif()
set(MAINSTAY_PCH_TESTS ${MAINSTAY_PCH_LIBRARIES} ${MAINSTAY_PCH_AGENT} <gmock/gmock.h> <gtest/gtest.h>)

# g++ never writes the same precompiled header twice, so ccache judges it by the text that went into it: libraries of the system
# alone, which change with the next `apt upgrade` and not before.
function(mainstay_pch_sum kind headers)
  list(TRANSFORM headers PREPEND "#include " OUTPUT_VARIABLE lines)
  list(JOIN lines "\n" text)
  file(WRITE ${PROJECT_BINARY_DIR}/pch/${kind}.h "${text}\n")
  if(CMAKE_SYSROOT)
    set(sysroot --sysroot=${CMAKE_SYSROOT})
  endif()
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${sysroot} -std=c++${CMAKE_CXX_STANDARD} -E -x c++ ${PROJECT_BINARY_DIR}/pch/${kind}.h
    OUTPUT_VARIABLE read ERROR_VARIABLE ignored)
  string(REPLACE "${PROJECT_BINARY_DIR}" "" read "${read}")
  string(SHA256 sum "${read}")
  file(WRITE ${PROJECT_BINARY_DIR}/CMakeFiles/mainstay_pch_${kind}.dir/cmake_pch.hxx.gch.sum "${sum}\n")
endfunction()

function(mainstay_pch_owner kind headers)
  set(source ${PROJECT_BINARY_DIR}/pch/${kind}.cc)
  file(CONFIGURE OUTPUT ${source} CONTENT "// Owns a precompiled header, has nothing itself.\n")
  add_library(mainstay_pch_${kind} OBJECT EXCLUDE_FROM_ALL ${source})
  target_compile_features(mainstay_pch_${kind} PUBLIC cxx_std_20)
  target_link_libraries(mainstay_pch_${kind} PRIVATE absl::statusor mainstay_flags)
  target_precompile_headers(mainstay_pch_${kind} PRIVATE ${headers})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    mainstay_pch_sum(${kind} "${headers}")
  endif()
endfunction()

# The inline functions and instantiated templates of a precompiled header get their code once, in an object of its own, and no file that
# uses the header compiles them again. mold drops those that a program does not call, and does not ask for the libraries that they need.
function(mainstay_pch_code kind)
  target_include_directories(mainstay_pch_${kind} PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(mainstay_pch_${kind} PRIVATE -fpch-codegen)
  set(header ${PROJECT_BINARY_DIR}/CMakeFiles/mainstay_pch_${kind}.dir/cmake_pch.hxx.pch)
  set(object ${PROJECT_BINARY_DIR}/pch/${kind}_code.o)
  add_custom_command(OUTPUT ${object} DEPENDS mainstay_pch_${kind} ${header} COMMENT "Building the code of the precompiled header ${kind}"
    COMMAND ${CMAKE_CXX_COMPILER} -fPIC -fno-omit-frame-pointer -ffunction-sections -fdata-sections -c ${header} -o ${object} VERBATIM)
  add_library(mainstay_pch_${kind}_code STATIC EXCLUDE_FROM_ALL ${object})
  set_target_properties(mainstay_pch_${kind}_code PROPERTIES LINKER_LANGUAGE CXX)
  target_link_options(mainstay_pch_${kind}_code INTERFACE LINKER:--gc-sections)
endfunction()

if(MAINSTAY_PCH)
  if(EXISTS /var/lib/dpkg/status)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS /var/lib/dpkg/status)
  endif()
  mainstay_pch_owner(libraries "${MAINSTAY_PCH_LIBRARIES}")
  if(MAINSTAY_PCH_AGENT)
    mainstay_pch_owner(agent "${MAINSTAY_PCH_LIBRARIES};${MAINSTAY_PCH_AGENT}")
    mainstay_pch_code(agent)
  endif()
  if(MAINSTAY_TESTS)
    mainstay_pch_owner(tests "${MAINSTAY_PCH_TESTS}")
    if(MAINSTAY_PCH_AGENT)
      mainstay_pch_code(tests)
    endif()
    target_link_libraries(mainstay_pch_tests PRIVATE GTest::gmock)
    set_target_properties(mainstay_pch_tests PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(mainstay_pch_tests PRIVATE -fPIE ${MAINSTAY_TEST_OPTIMIZE})  # as an executable's files are compiled
  endif()
endif()

function(mainstay_use_pch target kind)
  if(NOT MAINSTAY_PCH)
    return()
  endif()
  # An installed library must be complete without that object.
  if(MAINSTAY_PCH_AGENT AND kind STREQUAL "libraries" AND NOT target MATCHES "^mainstay_(base|election|lease|net|kube|lease_kube|elector)$")
    set(kind agent)
  endif()
  target_precompile_headers(${target} REUSE_FROM mainstay_pch_${kind})
  if(TARGET mainstay_pch_${kind}_code)
    target_link_libraries(${target} PRIVATE mainstay_pch_${kind}_code)
  endif()
endfunction()
