# One function per kind of target, so that every library has the same warnings, sanitizers and alias.
#
#   mainstay_library(NAME election SOURCES core.cc ... DEPS mainstay::base)   -> mainstay_election, alias mainstay::election
#   mainstay_test(NAME unit_core SOURCES core_test.cc DEPS mainstay::election [LABELS unit] [TIMEOUT seconds])
#   mainstay_script_test(NAME helm_render COMMAND test_render.py -v LABELS helm TIMEOUT 280)
#
# FAST: at -O2 in the release build, see mainstay_fast.
# UNITY N (12): so many files are compiled as one in the release build, and 30 in those by clang; UNITY 0: each alone. Names in anonymous
# namespaces of one target must therefore differ. The debug build and clang-tidy take each file alone: there a forgotten include shows.
#
# Labels say which part of `./dev test` runs a test (test/ci/parts.py). `threads` besides: worth ThreadSanitizer's time.
add_library(mainstay_flags INTERFACE)
target_compile_options(mainstay_flags INTERFACE -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Werror=switch
  -Wno-missing-field-initializers)  # designated initialisers name what differs from the defaults
if(MAINSTAY_WERROR)
  target_compile_options(mainstay_flags INTERFACE -Werror)
endif()
if(MAINSTAY_EMBEDDED AND NOT MAINSTAY_WERROR)
  set_property(TARGET mainstay_flags PROPERTY INTERFACE_COMPILE_OPTIONS -w)  # the parent's -Werror is for its own code
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  target_compile_options(mainstay_flags INTERFACE -Wthread-safety)
else()
  # g++ 12 sees these in its own std::string, std::variant and std::sort when it inlines enough of them; clang and
  # AddressSanitizer look for the same mistakes without inventing them.
  target_compile_options(mainstay_flags INTERFACE -Wno-restrict -Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow
    -Wno-stringop-overread)
endif()

# Debian 12's Abseil includes <ciso646>, which newer libstdc++ answers with a #warning, and no system header is exempt from those.
if(absl_VERSION VERSION_LESS 20230000 AND NOT MAINSTAY_EMBEDDED)
  add_compile_options(-Wno-cpp)
endif()

# For everything, third-party bodies included.
add_compile_options(-fno-omit-frame-pointer -pthread)
# A libstdc++ that was configured for a glibc before 2.30, as conda-forge's is, times its waits by the wall clock: setting that back would
# prolong them. The choice is made in its headers, so it can be made again for the glibc that is here.
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(pthread_cond_clockwait pthread.h MAINSTAY_HAVE_CLOCKWAIT)
if(MAINSTAY_HAVE_CLOCKWAIT)
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1 _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)
endif()
if(NOT MAINSTAY_EMBEDDED)
  add_link_options(LINKER:--build-id,--hash-style=gnu)  # Debian's compilers ask for these by themselves, others do not
endif()
if(MAINSTAY_SANITIZE)
  foreach(s ${MAINSTAY_SANITIZE})
    add_compile_options(-fsanitize=${s})
    add_link_options(-fsanitize=${s})
  endforeach()
  add_compile_options(-fno-sanitize-recover=all)
  if(MAINSTAY_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)  # libFuzzer sees which way an input went, in the libraries as well
  endif()
elseif(NOT MAINSTAY_EMBEDDED)
  add_compile_options(-fstack-protector-strong)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT MAINSTAY_QUICK)
    add_compile_definitions(_FORTIFY_SOURCE=2)
    add_compile_options(-ffunction-sections -fdata-sections)  # mainstay_dep_static drops what nobody calls
    add_link_options(-Wl,-z,relro,-z,now)
  endif()
endif()

# ccache finds the same file again in another build directory or checkout only if neither shows in what is compiled.
if(NOT MAINSTAY_EMBEDDED AND (MAINSTAY_SANITIZE OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug"))
  add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=${CMAKE_BINARY_DIR}=build)  # the last that fits
  if(MAINSTAY_SYSROOT)
    add_compile_options(-ffile-prefix-map=${MAINSTAY_SYSROOT}=)
  endif()
endif()
find_program(MAINSTAY_CCACHE ccache)
mark_as_advanced(MAINSTAY_CCACHE)
if(MAINSTAY_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER AND NOT MAINSTAY_EMBEDDED)
  set(CMAKE_C_COMPILER_LAUNCHER ${MAINSTAY_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${CMAKE_BINARY_DIR} ${MAINSTAY_CCACHE})
endif()

# Tests are compiled more often than they run: -O0 takes a third less time than -O2, no line numbers a twentieth (the debug and
# sanitized builds have them). What they test is compiled as it is shipped.
set(MAINSTAY_TEST_OPTIMIZE)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT MAINSTAY_SANITIZE)
  set(MAINSTAY_TEST_OPTIMIZE -O0 -g0 -U_FORTIFY_SOURCE)
endif()
# g++ collects its garbage from 100 MB on; a file takes 300 to 500 of them.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:--param=ggc-min-expand=300> $<$<COMPILE_LANGUAGE:CXX>:--param=ggc-min-heapsize=524288>)
endif()
include(MainstayPch)

# The release build is optimised for size: a fifth less time to compile, and an agent that idles wants memory more than speed. What is
# to run fast, the core (FAST) and its simulation, is compiled at -O2; the simulation also in the debug preset: slow, it is worth nothing.
function(mainstay_fast target)
  if(NOT MAINSTAY_SANITIZE AND NOT MAINSTAY_EMBEDDED)
    target_compile_options(${target} PRIVATE -O2)
  endif()
endfunction()

# Not CMake's UNITY_BUILD: that includes files by their full path, so that ccache would find nothing of another checkout.
function(mainstay_unity target files)
  if(MAINSTAY_PCH AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT files STREQUAL "0")
    set(files 30)  # unoptimised, much of the time goes into templates that the files share
  elseif(files STREQUAL "")
    set(files 12)
  endif()
  if(NOT files OR NOT (MAINSTAY_PCH OR MAINSTAY_SANITIZE MATCHES "address"))
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  set(compiled)
  set(text)
  set(number 0)
  set(left ${files})
  foreach(source ${sources} last)
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(IS_PREFIX PROJECT_BINARY_DIR "${path}" made)  # while it builds: known to ninja as a source only
    if(source MATCHES "[.]cc$" AND NOT made)
      cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
      string(APPEND text "#include \"${path}\"\n")
      math(EXPR left "${left} - 1")
    elseif(NOT source STREQUAL "last")
      list(APPEND compiled ${source})
    endif()
    if(text AND (left EQUAL 0 OR source STREQUAL "last"))
      set(unity ${CMAKE_CURRENT_BINARY_DIR}/unity/${target}_${number}.cc)
      file(CONFIGURE OUTPUT ${unity} CONTENT "${text}" @ONLY)
      list(APPEND compiled ${unity})
      math(EXPR number "${number} + 1")
      set(left ${files})
      set(text)
    endif()
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES ${compiled})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)  # takes an included .cc for a header
  endif()
endfunction()

# For an embedded build, which may take a minute. Each unit pays seconds for the headers and templates of JSON and Abseil, so the code of all
# these libraries is compiled as one, into the lowest; the archives of the others are empty. Optimising would take the most time, for code
# that sends a request every two seconds.
function(mainstay_compile_together lowest)
  set(text)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/together/empty.cc CONTENT "// See mainstay_compile_together.\n")
  foreach(name ${lowest} ${ARGN})
    get_target_property(folder mainstay_${name} SOURCE_DIR)
    get_target_property(sources mainstay_${name} SOURCES)
    foreach(source ${sources})
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder})
      string(APPEND text "#include \"${source}\"\n")
    endforeach()
    set_property(TARGET mainstay_${name} PROPERTY SOURCES ${PROJECT_BINARY_DIR}/together/empty.cc)
  endforeach()
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/together/${lowest}.cc CONTENT "${text}" @ONLY)
  set_property(TARGET mainstay_${lowest} PROPERTY SOURCES ${PROJECT_BINARY_DIR}/together/${lowest}.cc)
  # What nlohmann/json has for paths, ranges and streams is not used here, and takes seconds to read.
  target_compile_definitions(mainstay_${lowest} PRIVATE JSON_HAS_FILESYSTEM=0 JSON_HAS_EXPERIMENTAL_FILESYSTEM=0 JSON_HAS_RANGES=0 JSON_NO_IO)
  if(NOT MAINSTAY_OPTIMIZE)
    target_compile_options(mainstay_${lowest} PRIVATE $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0> $<$<CONFIG:Debug,RelWithDebInfo>:-g1>)
  endif()
endfunction()

function(mainstay_library)
  cmake_parse_arguments(R "HEADER_ONLY;FAST" "NAME;UNITY" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
  if(R_HEADER_ONLY)
    add_library(mainstay_${R_NAME} INTERFACE)
    target_include_directories(mainstay_${R_NAME} INTERFACE
      $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/mainstay>)
    target_link_libraries(mainstay_${R_NAME} INTERFACE ${R_DEPS})
  else()
    add_library(mainstay_${R_NAME} STATIC ${R_SOURCES})
    target_include_directories(mainstay_${R_NAME} PUBLIC
      $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/mainstay>)
    target_link_libraries(mainstay_${R_NAME} PUBLIC ${R_DEPS} PRIVATE ${R_PRIVATE_DEPS} $<BUILD_INTERFACE:mainstay_flags>)
    target_compile_features(mainstay_${R_NAME} PUBLIC cxx_std_20)
    if(R_FAST AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT MAINSTAY_QUICK)
      mainstay_fast(mainstay_${R_NAME})
    else()
      mainstay_use_pch(mainstay_${R_NAME} libraries)
    endif()
    mainstay_unity(mainstay_${R_NAME} "${R_UNITY}")
  endif()
  set_target_properties(mainstay_${R_NAME} PROPERTIES EXPORT_NAME ${R_NAME})
  add_library(mainstay::${R_NAME} ALIAS mainstay_${R_NAME})
  set_property(GLOBAL APPEND PROPERTY MAINSTAY_LIBRARIES ${R_NAME})
endfunction()

# A program that only tests start: compiled as they are.
function(mainstay_test_tool target)
  target_link_libraries(${target} PRIVATE GTest::gmock)  # for what its headers want defined, or the precompiled one is refused
  target_compile_options(${target} PRIVATE ${MAINSTAY_TEST_OPTIMIZE})
  mainstay_use_pch(${target} tests)
endfunction()

if(MAINSTAY_TESTS)
  # What ThreadSanitizer is for: ninja -C build/tsan test_threads
  add_custom_target(test_threads)
  # Tests of the label `scale`, which only an optimised build gets through: ninja -C build/release test_scale
  add_custom_target(test_scale)
endif()
# In a build of a part (MAINSTAY_AGENT=OFF, MAINSTAY_RPC=OFF) a test of a library that is not built is left out, with a word about it.
function(mainstay_test)
  cmake_parse_arguments(T "" "NAME;TIMEOUT;UNITY" "SOURCES;DEPS;LABELS" ${ARGN})
  if(NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
    foreach(dep ${T_DEPS})
      if(dep MATCHES "^mainstay" AND NOT TARGET ${dep})
        message(STATUS "${T_NAME}: left out (${dep} is not built)")
        return()
      endif()
    endforeach()
  endif()
  add_executable(${T_NAME} ${T_SOURCES})
  target_link_libraries(${T_NAME} PRIVATE ${T_DEPS} GTest::gmock GTest::gtest_main mainstay_flags)
  target_compile_options(${T_NAME} PRIVATE ${MAINSTAY_TEST_OPTIMIZE})
  mainstay_use_pch(${T_NAME} tests)
  mainstay_unity(${T_NAME} "${T_UNITY}")
  add_test(NAME ${T_NAME} COMMAND ${T_NAME} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  if(NOT T_TIMEOUT)
    set(T_TIMEOUT 120)  # against hanging, not for speed
    if(MAINSTAY_SANITIZE)
      set(T_TIMEOUT 300)  # -O0 and a sanitizer: ten times slower
    endif()
  endif()
  set_tests_properties(${T_NAME} PROPERTIES TIMEOUT ${T_TIMEOUT} COST ${T_TIMEOUT})  # the long ones begin first
  if((MAINSTAY_SANITIZE AND T_LABELS MATCHES "(^|;)(sim|sim_bugs|servers|long|scale)(;|$)") OR (MAINSTAY_QUICK AND "scale" IN_LIST T_LABELS))
    set_target_properties(${T_NAME} PROPERTIES EXCLUDE_FROM_ALL ON)  # `./dev test` does not run it there: nor build it
  endif()
  foreach(label threads scale)
    if(label IN_LIST T_LABELS)
      add_dependencies(test_${label} ${T_NAME})
    endif()
  endforeach()
  if(T_LABELS)
    set_tests_properties(${T_NAME} PROPERTIES LABELS "${T_LABELS}")
  endif()
endfunction()

# Every script test can import the package `harness`, and only that: the programs that it starts inherit PYTHONPATH, and with all of
# test/integration there, conda would take our conda.py for itself.
if(MAINSTAY_TESTS)
  set(MAINSTAY_PYTHON ${PROJECT_SOURCE_DIR}/build/venv/bin/python3 CACHE FILEPATH "The Python of the tests, which `./dev setup` prepares")
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/python)
  file(CREATE_LINK ${PROJECT_SOURCE_DIR}/test/integration/harness ${CMAKE_BINARY_DIR}/python/harness SYMBOLIC)
endif()

# A Python program, by the interpreter that has requirements.txt. Its status 3 is "this machine cannot"; with -v, unittest names the
# cases that it skips.
function(mainstay_script_test)
  cmake_parse_arguments(T "" "NAME;TIMEOUT" "COMMAND;LABELS" ${ARGN})
  list(POP_FRONT T_COMMAND script)
  cmake_path(ABSOLUTE_PATH script)
  add_test(NAME ${T_NAME} COMMAND ${MAINSTAY_PYTHON} ${script} ${T_COMMAND})
  set_tests_properties(${T_NAME} PROPERTIES TIMEOUT ${T_TIMEOUT} LABELS "${T_LABELS}" SKIP_RETURN_CODE 3
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};MAINSTAY_TEST_LOGS=${CMAKE_BINARY_DIR}/integration-logs;PYTHONDONTWRITEBYTECODE=1")
  set_property(TEST ${T_NAME} APPEND PROPERTY ENVIRONMENT PYTHONPATH=${CMAKE_BINARY_DIR}/python)
endfunction()
