# The toolchain of the presets that use clang. It takes the libstdc++ of the GCC on the PATH, which the release is built with; by itself it
# would take Debian's.
find_program(CMAKE_C_COMPILER clang-22 REQUIRED)
find_program(CMAKE_CXX_COMPILER clang++-22 REQUIRED)
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${libgcc} libgcc)
cmake_path(GET libgcc PARENT_PATH gcc_folder)
set(CMAKE_C_FLAGS_INIT --gcc-install-dir=${gcc_folder})
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})
set(CMAKE_BUILD_RPATH ${gcc_folder})  # the loader need not know a GCC that `./dev setup` has fetched
