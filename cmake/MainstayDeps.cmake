# Third-party libraries, all from Debian's packages (`./dev setup` installs them). The only file that knows how each is linked.
#
#   mainstay_dep_grpc              gRPC C++ with TLS, protobuf, the cap on gRPC's threads
#   mainstay_dep_protobuf          messages only
#   mainstay_dep_pq                libpq
#   mainstay_dep_hiredis           hiredis
#   mainstay_dep_page_checksum     PostgreSQL's checksum of a page
#   mainstay_dep_ei                libei, Erlang's interface for C
#   mainstay_dep_amqp              rabbitmq-c
#   mainstay_dep_boost             Asio and Beast, header use; their bodies are compiled once
#   mainstay_dep_prometheus        the core of prometheus-cpp: counters, gauges, histograms
#   mainstay_dep_openssl  mainstay_dep_yaml  mainstay_dep_cli11  mainstay_dep_zlib  mainstay_dep_zstd
#   mainstay_dep_static            link option for programs: no shared libstdc++, nothing unused
#
# MAINSTAY_STATIC (ON in release, OFF in debug, under sanitizers and in another project) takes each library's archive where Debian ships one:
# "static but glibc". Measured on a hello-world server: 15.0 MB of RSS and 25 ms to start with shared libraries, 9.3 MB and
# 2.5 ms with archives. The targets keep their names (absl::strings, gRPC::grpc++): only the file behind each changes.
if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR MAINSTAY_SANITIZE OR MAINSTAY_EMBEDDED)
  option(MAINSTAY_STATIC "Link third-party archives instead of shared libraries" OFF)
else()
  option(MAINSTAY_STATIC "Link third-party archives instead of shared libraries" ON)
endif()

set(THREADS_PREFER_PTHREAD_FLAG OFF)
find_package(Threads REQUIRED)
# A parent project may have built these itself.
if(NOT TARGET absl::statusor)
  find_package(absl REQUIRED)
endif()
if(absl_VERSION VERSION_GREATER_EQUAL 20260526 AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 15)
  include_directories(SYSTEM ${CMAKE_CURRENT_LIST_DIR}/deps/clang14)
endif()
if(NOT TARGET nlohmann_json::nlohmann_json)
  find_package(nlohmann_json REQUIRED)
endif()
if(MAINSTAY_TESTS)
  find_package(GTest REQUIRED)
endif()
if(MAINSTAY_AGENT)
  if(MAINSTAY_RPC)
    find_package(gRPC REQUIRED)  # brings Protobuf, OpenSSL, ZLIB, c-ares, re2
    find_package(PostgreSQL REQUIRED)
  endif()
  if(NOT Protobuf_CONFIG)  # a newer gRPC has found it by its own description, which names the parts of Abseil that it needs
    find_package(Protobuf REQUIRED)
  endif()
  find_package(ZLIB REQUIRED)
  find_package(CLI11 REQUIRED)
  if(MAINSTAY_TESTS AND MAINSTAY_RPC)
    find_package(benchmark REQUIRED)
  endif()
endif()

# The locks in Kubernetes (MAINSTAY_KUBE) are built if their packages are there: mainstay::lease needs none of them.
set(lacks)
if(NOT TARGET OpenSSL::SSL)
  find_package(OpenSSL QUIET)
endif()
if(NOT TARGET OpenSSL::SSL)
  list(APPEND lacks "OpenSSL (libssl-dev)")
endif()
if(NOT TARGET Boost::headers)
  find_package(Boost 1.74 QUIET CONFIG)
endif()
if(NOT TARGET Boost::headers)
  list(APPEND lacks "the headers of Boost 1.74 or newer (libboost-dev)")
endif()
if(NOT TARGET yaml-cpp AND NOT TARGET yaml-cpp::yaml-cpp)
  find_package(yaml-cpp QUIET)
endif()
if(TARGET yaml-cpp::yaml-cpp)  # its name since 0.8
  set(MAINSTAY_YAML yaml-cpp::yaml-cpp)
elseif(TARGET yaml-cpp)
  set(MAINSTAY_YAML yaml-cpp)
else()
  list(APPEND lacks "yaml-cpp (libyaml-cpp-dev)")
endif()
list(JOIN lacks ", " lacks)
string(COMPARE EQUAL "${lacks}" "" MAINSTAY_KUBE)
if(lacks AND MAINSTAY_AGENT)
  message(FATAL_ERROR "Mainstay's agent needs ${lacks}. `./dev setup` in ${PROJECT_SOURCE_DIR} fetches what is missing.")
elseif(lacks)
  message(STATUS "mainstay::elector and mainstay::lease_kube are left out. They need ${lacks}.")
endif()

# ---- the archive behind an imported target ----------------------------------------------------------------------------

# Points `target` at libNAME.a beside its libNAME.so.*, if there is one; otherwise leaves it alone.
function(mainstay_use_archive target)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "INTERFACE_LIBRARY")
    return()
  endif()
  foreach(property IMPORTED_LOCATION IMPORTED_LOCATION_NONE IMPORTED_LOCATION_RELEASE IMPORTED_LOCATION_DEBUG)
    get_target_property(file ${target} ${property})
    if(file MATCHES "^(.*)\\.so[.0-9]*$")
      set(archive "${CMAKE_MATCH_1}.a")
      if(EXISTS "${archive}")
        set_target_properties(${target} PROPERTIES ${property} "${archive}")
      endif()
    endif()
  endforeach()
endfunction()

# Sets MAINSTAY_STATIC_PQ when a program with libpq.a and our stubs really links.
function(mainstay_find_static_pq)
  find_library(MAINSTAY_PQ_ARCHIVE libpq.a)
  file(GLOB server_dirs ${CMAKE_SYSROOT}/usr/lib/postgresql/*/lib)
  list(SORT server_dirs COMPARE NATURAL ORDER DESCENDING)
  find_library(MAINSTAY_PGCOMMON_ARCHIVE libpgcommon_shlib.a PATHS ${server_dirs})
  find_library(MAINSTAY_PGPORT_ARCHIVE libpgport_shlib.a PATHS ${server_dirs})
  mark_as_advanced(MAINSTAY_PQ_ARCHIVE MAINSTAY_PGCOMMON_ARCHIVE MAINSTAY_PGPORT_ARCHIVE)
  if(NOT (MAINSTAY_PQ_ARCHIVE AND MAINSTAY_PGCOMMON_ARCHIVE AND MAINSTAY_PGPORT_ARCHIVE))
    message(STATUS "libpq: shared (no libpq.a with postgresql-server-dev's archives)")
    return()
  endif()
  if(NOT DEFINED MAINSTAY_STATIC_PQ)
    file(WRITE ${CMAKE_BINARY_DIR}/pq_probe.c
      "#include <libpq-fe.h>\nint main(void) { return PQstatus(PQconnectdb(\"dbname=x\")) == CONNECTION_OK; }\n")
    try_compile(MAINSTAY_STATIC_PQ ${CMAKE_BINARY_DIR}/pq_probe
      SOURCES ${CMAKE_BINARY_DIR}/pq_probe.c ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/deps/pq_stubs.c
      CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${PostgreSQL_INCLUDE_DIRS}"
      LINK_LIBRARIES ${MAINSTAY_PQ_ARCHIVE} ${MAINSTAY_PGCOMMON_ARCHIVE} ${MAINSTAY_PGPORT_ARCHIVE} OpenSSL::SSL OpenSSL::Crypto Threads::Threads m
      OUTPUT_VARIABLE why)
    if(MAINSTAY_STATIC_PQ)
      message(STATUS "libpq: archive")
    else()
      message(STATUS "libpq: shared (libpq.a does not link: ${why})")
    endif()
  endif()
endfunction()

if(MAINSTAY_STATIC)
  get_property(imported DIRECTORY PROPERTY IMPORTED_TARGETS)
  foreach(target ${imported})
    if(target MATCHES "^(absl|gRPC|protobuf|re2|c-ares|ZLIB|OpenSSL)::" OR target STREQUAL MAINSTAY_YAML)
      mainstay_use_archive(${target})
    endif()
  endforeach()
  if(TARGET OpenSSL::Crypto AND OPENSSL_VERSION VERSION_GREATER_EQUAL 3.2)  # its archive calls these to compress certificates
    foreach(name z zstd)
      find_library(MAINSTAY_CRYPTO_${name} NAMES lib${name}.a ${name})
      mark_as_advanced(MAINSTAY_CRYPTO_${name})
      if(MAINSTAY_CRYPTO_${name})
        target_link_libraries(OpenSSL::Crypto INTERFACE ${MAINSTAY_CRYPTO_${name}})
      endif()
    endforeach()
  endif()
  if(TARGET re2::re2)  # found through pkg-config: a bare -lre2
    find_library(MAINSTAY_RE2_ARCHIVE libre2.a)
    mark_as_advanced(MAINSTAY_RE2_ARCHIVE)
    if(MAINSTAY_RE2_ARCHIVE)
      set_target_properties(re2::re2 PROPERTIES INTERFACE_LINK_LIBRARIES "${MAINSTAY_RE2_ARCHIVE};Threads::Threads")
      if(RE2_LIBRARIES MATCHES "absl_log")  # newer ones use more of Abseil than gRPC brings
        target_link_libraries(re2::re2 INTERFACE absl::absl_check absl::absl_log)
      endif()
    endif()
  endif()
endif()

# Since 18, clang mangles templates such as Cord(std::string&&) otherwise than g++, which built Debian's Abseil.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 18)
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fclang-abi-compat=17>)
endif()

# ---- linker -----------------------------------------------------------------------------------------------------------

find_program(MAINSTAY_MOLD mold)
mark_as_advanced(MAINSTAY_MOLD)
if(MAINSTAY_MOLD AND NOT MAINSTAY_EMBEDDED)
  add_link_options(-fuse-ld=mold)  # the agent in 0.3 s instead of 2
endif()

add_library(mainstay_dep_static INTERFACE)
if(MAINSTAY_STATIC)
  target_link_options(mainstay_dep_static INTERFACE -static-libstdc++ -static-libgcc -Wl,--gc-sections)
endif()

# ---- the libraries ----------------------------------------------------------------------------------------------------

if(MAINSTAY_KUBE)
  add_library(mainstay_dep_openssl INTERFACE)
  target_link_libraries(mainstay_dep_openssl INTERFACE OpenSSL::SSL OpenSSL::Crypto)

  add_library(mainstay_dep_yaml INTERFACE)
  target_link_libraries(mainstay_dep_yaml INTERFACE $<BUILD_INTERFACE:${MAINSTAY_YAML}>)  # installed: see mainstayConfig.cmake.in
endif()
if(MAINSTAY_KUBE AND NOT MAINSTAY_AGENT)
  # Only Beast's parser, which needs no bodies. For its assertions, see the agent's mainstay_dep_boost below.
  add_library(mainstay_dep_boost INTERFACE)
  target_compile_definitions(mainstay_dep_boost INTERFACE BOOST_DISABLE_ASSERTS)
  target_link_libraries(mainstay_dep_boost INTERFACE Boost::headers)
endif()

if(MAINSTAY_AGENT AND MAINSTAY_RPC)
  # gRPC sizes its thread pools by the CPUs of the *node*: 53 threads on a 64-core machine, whatever the container's limit.
  # With archives the functions that count them can be replaced: lib/rpc/cpu_cap.cc.
  # -u pulls that object file in, whatever the order of archives.
  add_library(mainstay_dep_grpc INTERFACE)
  target_link_libraries(mainstay_dep_grpc INTERFACE gRPC::grpc++ mainstay_dep_protobuf)
  if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)  # it logs through Abseil: lib/rpc/grpc_log.cc
    target_link_libraries(mainstay_dep_grpc INTERFACE absl::log_globals absl::log_initialize absl::log_sink_registry)
  endif()
  # These replacements know the insides of one version.
  if(MAINSTAY_STATIC AND gRPC_VERSION MATCHES "^1[.]51[.]")
    set(MAINSTAY_GRPC_WRAPPED ON)
    # The CPU that a thread runs on with it: it is an index into what is as long as the count.
    target_link_options(mainstay_dep_grpc INTERFACE -Wl,--wrap=gpr_cpu_num_cores -Wl,-u,__wrap_gpr_cpu_num_cores
      -Wl,--wrap=gpr_cpu_current_cpu)
    # Waiting for the next event without waking up in between: lib/rpc/next_event.cc.
    set(next grpc_completion_queue_next)
    target_link_options(mainstay_dep_grpc INTERFACE -Wl,--wrap=${next} -Wl,-u,__wrap_${next})
    # The list of gRPC's parts that are registered, so linked: lib/rpc/grpc_parts.cc instead of all there are.
    set(parts _ZN9grpc_core22BuildCoreConfigurationEPNS_17CoreConfiguration7BuilderE)
    target_link_options(mainstay_dep_grpc INTERFACE -Wl,--wrap=${parts} -Wl,-u,__wrap_${parts})
    # A limit on the streams of one connection that are in memory: lib/rpc/stream_cap.cc.
    foreach(function _Z33grpc_chttp2_parsing_accept_streamP21grpc_chttp2_transportj
        _Z29grpc_transport_destroy_streamP14grpc_transportP11grpc_streamP12grpc_closure)
      target_link_options(mainstay_dep_grpc INTERFACE -Wl,--wrap=${function} -Wl,-u,__wrap_${function})
    endforeach()
  endif()
  # No question to DNS about a name in /etc/hosts: lib/rpc/hosts_file.cc. A shared gRPC calls the function that the program exports.
  get_target_property(grpc_file gRPC::grpc LOCATION)
  if(grpc_file MATCHES "[.]a$")
    target_link_options(mainstay_dep_grpc INTERFACE -Wl,--wrap=ares_gethostbyname -Wl,-u,__wrap_ares_gethostbyname)
  else()
    set(MAINSTAY_GRPC_SHARED ON)
    target_link_libraries(mainstay_dep_grpc INTERFACE c-ares::cares ${CMAKE_DL_LIBS})
  endif()

  # libpq.a needs two archives that come with the server's development package, and GSSAPI and LDAP, which have none: they are
  # answered by cmake/deps/pq_stubs.c. Measured on an agent's set of libraries: 20.0 MB of RSS with libpq.so, 14.8 MB with this.
  # Where the archives are missing or of another kind, libpq stays shared; it then brings its own OpenSSL, and ours is hidden in the
  # program (--exclude-libs), or libpq would bind to half of it.
  add_library(mainstay_dep_pq INTERFACE)
  if(MAINSTAY_STATIC)
    mainstay_find_static_pq()
  endif()
  if(MAINSTAY_STATIC AND MAINSTAY_STATIC_PQ)
    add_library(mainstay_pq_stubs STATIC ${CMAKE_CURRENT_LIST_DIR}/deps/pq_stubs.c)
    target_include_directories(mainstay_dep_pq SYSTEM INTERFACE ${PostgreSQL_INCLUDE_DIRS})
    target_link_libraries(mainstay_dep_pq INTERFACE
      ${MAINSTAY_PQ_ARCHIVE} ${MAINSTAY_PGCOMMON_ARCHIVE} ${MAINSTAY_PGPORT_ARCHIVE} mainstay_pq_stubs mainstay_dep_openssl)
  else()
    target_link_libraries(mainstay_dep_pq INTERFACE PostgreSQL::PostgreSQL)
    if(MAINSTAY_STATIC)
      target_link_options(mainstay_dep_pq INTERFACE -Wl,--exclude-libs,ALL)
    endif()
  endif()
endif()

if(MAINSTAY_AGENT)
  # hiredis as Debian 12 has it (0.14, no TLS): used over the server's unix socket only.
  find_path(MAINSTAY_HIREDIS_INCLUDE hiredis/hiredis.h REQUIRED)
  if(MAINSTAY_STATIC)
    find_library(MAINSTAY_HIREDIS_LIBRARY NAMES libhiredis.a hiredis REQUIRED)
  else()
    find_library(MAINSTAY_HIREDIS_LIBRARY NAMES hiredis REQUIRED)
  endif()
  mark_as_advanced(MAINSTAY_HIREDIS_INCLUDE MAINSTAY_HIREDIS_LIBRARY)
  add_library(mainstay_dep_hiredis INTERFACE)
  target_include_directories(mainstay_dep_hiredis SYSTEM INTERFACE ${MAINSTAY_HIREDIS_INCLUDE})
  target_link_libraries(mainstay_dep_hiredis INTERFACE ${MAINSTAY_HIREDIS_LIBRARY})

  # libei: the handshake of Erlang's distribution. Debian ships the archive alone; libei.a is the one for threads.
  find_path(MAINSTAY_EI_INCLUDE ei.h REQUIRED)
  find_library(MAINSTAY_EI_LIBRARY NAMES libei.a REQUIRED)
  mark_as_advanced(MAINSTAY_EI_INCLUDE MAINSTAY_EI_LIBRARY)
  add_library(mainstay_dep_ei INTERFACE)
  target_include_directories(mainstay_dep_ei SYSTEM INTERFACE ${MAINSTAY_EI_INCLUDE})
  target_link_libraries(mainstay_dep_ei INTERFACE ${MAINSTAY_EI_LIBRARY} Threads::Threads)

  add_library(mainstay_dep_protobuf INTERFACE)
  target_link_libraries(mainstay_dep_protobuf INTERFACE protobuf::libprotobuf)

  add_library(mainstay_dep_zlib INTERFACE)
  target_link_libraries(mainstay_dep_zlib INTERFACE ZLIB::ZLIB)

  # rabbitmq-c as Debian 12 has it (0.11, with its security updates): the archive finds our OpenSSL.
  find_path(MAINSTAY_AMQP_INCLUDE amqp.h REQUIRED)
  if(MAINSTAY_STATIC)
    find_library(MAINSTAY_AMQP_LIBRARY NAMES librabbitmq.a rabbitmq REQUIRED)
  else()
    find_library(MAINSTAY_AMQP_LIBRARY NAMES rabbitmq REQUIRED)
  endif()
  mark_as_advanced(MAINSTAY_AMQP_INCLUDE MAINSTAY_AMQP_LIBRARY)
  add_library(mainstay_dep_amqp INTERFACE)
  target_include_directories(mainstay_dep_amqp SYSTEM INTERFACE ${MAINSTAY_AMQP_INCLUDE})
  target_link_libraries(mainstay_dep_amqp INTERFACE ${MAINSTAY_AMQP_LIBRARY} mainstay_dep_openssl)

  add_library(mainstay_dep_cli11 INTERFACE)
  target_link_libraries(mainstay_dep_cli11 INTERFACE CLI11::CLI11)

  # Asio and Beast with their bodies compiled once (cmake/deps/boost.cc) and not in every file that includes them.
  # No coroutines: g++ 12 miscompiles capturing lambdas in co_await expressions.
  add_library(mainstay_dep_boost STATIC ${CMAKE_CURRENT_LIST_DIR}/deps/boost.cc)
  target_compile_definitions(mainstay_dep_boost PUBLIC
    BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION
    BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_CO_AWAIT BOOST_ERROR_CODE_HEADER_ONLY BOOST_SYSTEM_NO_DEPRECATED
    # Beast 1.81 asserts that a last chunk comes in pieces of 5 bytes or more: bytes from outside would end a debug
    # build (found by fuzz_kube_http; without the assertion it does what is right, as in a release build).
    $<$<CONFIG:Debug>:BOOST_DISABLE_ASSERTS>)
  target_link_libraries(mainstay_dep_boost PUBLIC Boost::headers Threads::Threads mainstay_dep_openssl)

  # What only the agent needs. A project that takes Mainstay for its libraries has not run ./dev setup and may lack these.
  if(MAINSTAY_STATIC)
    find_library(MAINSTAY_ZSTD_LIBRARY NAMES libzstd.a zstd)
  else()
    find_library(MAINSTAY_ZSTD_LIBRARY NAMES zstd)
  endif()
  find_path(MAINSTAY_ZSTD_INCLUDE zstd.h)
  file(GLOB pg_server_includes ${CMAKE_SYSROOT}/usr/include/postgresql/*/server)
  find_path(MAINSTAY_PG_SERVER_INCLUDE storage/checksum_impl.h PATHS ${pg_server_includes} PATH_SUFFIXES postgresql/server)
  set(MAINSTAY_PROMETHEUS ${PROJECT_SOURCE_DIR}/build/deps/prometheus-cpp CACHE PATH "Source of prometheus-cpp")
  mark_as_advanced(MAINSTAY_ZSTD_INCLUDE MAINSTAY_ZSTD_LIBRARY MAINSTAY_PG_SERVER_INCLUDE MAINSTAY_PROMETHEUS)
  set(MAINSTAY_AGENT_LACKS)
  if(NOT MAINSTAY_ZSTD_INCLUDE OR NOT MAINSTAY_ZSTD_LIBRARY)
    list(APPEND MAINSTAY_AGENT_LACKS "libzstd")
  endif()
  if(NOT MAINSTAY_PG_SERVER_INCLUDE)
    list(APPEND MAINSTAY_AGENT_LACKS "the headers of PostgreSQL's server")
  endif()
  if(NOT EXISTS ${MAINSTAY_PROMETHEUS}/core/src/histogram.cc)
    list(APPEND MAINSTAY_AGENT_LACKS "the source of prometheus-cpp in ${MAINSTAY_PROMETHEUS} (-DMAINSTAY_PROMETHEUS=DIR)")
  endif()
endif()

if(MAINSTAY_AGENT AND NOT MAINSTAY_AGENT_LACKS)
  add_library(mainstay_dep_zstd INTERFACE)
  target_include_directories(mainstay_dep_zstd SYSTEM INTERFACE ${MAINSTAY_ZSTD_INCLUDE})
  target_link_libraries(mainstay_dep_zstd INTERFACE ${MAINSTAY_ZSTD_LIBRARY})

  add_library(mainstay_dep_page_checksum STATIC ${CMAKE_CURRENT_LIST_DIR}/deps/page_checksum.c)
  set_target_properties(mainstay_dep_page_checksum PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET default)
  target_include_directories(mainstay_dep_page_checksum SYSTEM PRIVATE ${MAINSTAY_PG_SERVER_INCLUDE})
  target_compile_options(mainstay_dep_page_checksum PRIVATE -O3 -fno-strict-aliasing -fno-semantic-interposition)

  # prometheus-cpp's core from Debian's source package: as a package for programs Debian has a shared library only, which would bring
  # a second libstdc++ into ours.
  set(core ${MAINSTAY_PROMETHEUS}/core)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/prometheus/prometheus/detail/core_export.h
    CONTENT "#define PROMETHEUS_CPP_CORE_EXPORT  // no shared library\n")
  add_library(mainstay_dep_prometheus STATIC ${core}/src/counter.cc ${core}/src/gauge.cc ${core}/src/histogram.cc)
  # ccache finds another checkout's objects only if system headers are in the build folder, or at the same path.
  file(COPY ${core}/include/ DESTINATION ${CMAKE_BINARY_DIR}/prometheus)
  target_include_directories(mainstay_dep_prometheus SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/prometheus)
endif()

# ---- protobuf ---------------------------------------------------------------------------------------------------------

# mainstay_proto(NAME proto PROTOS mainstay/v1/types.proto ...)   called in the directory that is the root of the imports
#   -> mainstay_proto (mainstay::proto): messages; include "mainstay/v1/types.pb.h"
#   -> mainstay_proto_grpc (mainstay::proto_grpc): the services of those files that have some; 7 s of compiling each, so
#      include a .grpc.pb.h in lib/rpc and agent/ctl only.
function(mainstay_proto)
  cmake_parse_arguments(P "" "NAME" "PROTOS" ${ARGN})
  set(out ${CMAKE_CURRENT_BINARY_DIR})
  list(TRANSFORM P_PROTOS PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/" OUTPUT_VARIABLE all)
  set(messages)
  set(services)
  foreach(proto ${P_PROTOS})
    string(REGEX REPLACE "\\.proto$" "" base ${proto})
    set(products ${out}/${base}.pb.cc ${out}/${base}.pb.h)
    set(arguments --cpp_out=${out})
    list(APPEND messages ${products})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${proto})
    file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/${proto} has_service REGEX "^service ")
    if(has_service AND MAINSTAY_RPC)
      list(APPEND arguments --grpc_out=${out} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
      list(APPEND products ${out}/${base}.grpc.pb.cc ${out}/${base}.grpc.pb.h)
      list(APPEND services ${out}/${base}.grpc.pb.cc ${out}/${base}.grpc.pb.h)
    endif()
    add_custom_command(OUTPUT ${products}
      COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} ${arguments} ${proto}
      DEPENDS ${all} COMMENT "protoc ${proto}" VERBATIM)
  endforeach()
  # Generated code is not ours: no warnings for it, none from its headers.
  add_library(mainstay_${P_NAME} STATIC ${messages})
  target_include_directories(mainstay_${P_NAME} SYSTEM PUBLIC ${out})
  target_link_libraries(mainstay_${P_NAME} PUBLIC mainstay_dep_protobuf)
  add_library(mainstay::${P_NAME} ALIAS mainstay_${P_NAME})
  if(services)
    add_library(mainstay_${P_NAME}_grpc STATIC ${services})
    target_link_libraries(mainstay_${P_NAME}_grpc PUBLIC mainstay_${P_NAME} mainstay_dep_grpc)
    add_library(mainstay::${P_NAME}_grpc ALIAS mainstay_${P_NAME}_grpc)
  endif()
  # Much code, called a few times a second: a third less time to compile.
  foreach(library mainstay_${P_NAME} mainstay_${P_NAME}_grpc)
    if(TARGET ${library})
      target_compile_options(${library} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
      if(MAINSTAY_QUICK)
        mainstay_use_pch(${library} libraries)
      endif()
    endif()
  endforeach()
endfunction()
