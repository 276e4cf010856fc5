# The toolchain of the preset arm64: Debian's cross compiler, and the libraries that package/sysroot.py has unpacked.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)

# Inside the checkout, so that -ffile-prefix-map takes its path out of the programs. image/target.py reads it from the cache.
get_filename_component(CMAKE_SYSROOT ${CMAKE_CURRENT_LIST_DIR}/../build/sysroot-arm64 ABSOLUTE)
set(MAINSTAY_SYSROOT ${CMAKE_SYSROOT} CACHE INTERNAL "")
if(NOT EXISTS ${CMAKE_SYSROOT}/var/lib/dpkg/status)
  message(FATAL_ERROR "There are no libraries for arm64 in ${CMAKE_SYSROOT}. `./dev package --arch arm64` fetches them.")
endif()
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)

# The cross compiler prefers its own copies of glibc and libstdc++, which get no security updates.
set(CMAKE_EXE_LINKER_FLAGS_INIT "-B${CMAKE_SYSROOT}/usr/lib/gcc/aarch64-linux-gnu/12/ -B${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/")
set(MAINSTAY_MOLD OFF CACHE FILEPATH "The cross compiler does not find mold")
