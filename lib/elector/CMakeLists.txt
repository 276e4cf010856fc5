# What include/mainstay/elector.h declares: lib/lease's elector, put together for a program in a pod.
mainstay_library(NAME elector SOURCES kube_elector.cc setup.cc wake.cc DEPS mainstay::lease_kube)
target_include_directories(mainstay_elector PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
