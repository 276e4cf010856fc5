# A stranger's project. WAY is how it takes Mainstay from FROM; "none" gives what it is compared with.
cmake_minimum_required(VERSION 3.25)
project(parent CXX)
enable_testing()

if(WAY STREQUAL "package")
  find_package(mainstay 0.1 REQUIRED)
elseif(WAY STREQUAL "fetch")
  include(${FROM})  # the lines of docs/LIBRARY.md
elseif(WAY STREQUAL "subdirectory")
  add_subdirectory(${FROM} mainstay)
endif()

# Its own code, which has nothing to do with Mainstay.
file(CONFIGURE OUTPUT own.cc CONTENT "int main() {}\n")
add_executable(own ${PROJECT_BINARY_DIR}/own.cc)
find_package(OpenSSL QUIET)
if(OpenSSL_FOUND)
  target_link_libraries(own OpenSSL::SSL)
endif()
add_test(NAME own COMMAND own)
install(TARGETS own)
if(WAY STREQUAL "none")
  return()
endif()

# What worked with 0.1.0: the former paths and targets, and a target of its own that it exports.
add_executable(consumer ../consumer/main.cc)
target_link_libraries(consumer mainstay::lease)
add_library(wrapper INTERFACE)
target_link_libraries(wrapper INTERFACE mainstay::lease mainstay::election mainstay::base)
install(TARGETS wrapper EXPORT parent)
install(EXPORT parent DESTINATION cmake EXCLUDE_FROM_ALL)
if(NOT FIVE_LINES)
  return()
endif()
add_executable(former_kube ../../conformance/kube_elector.cc)
target_link_libraries(former_kube mainstay::lease_kube)

add_executable(five_lines ${FIVE_LINES})
target_link_libraries(five_lines PRIVATE mainstay::elector)
target_compile_options(five_lines PRIVATE -Wall -Wextra -Wpedantic -Werror)
