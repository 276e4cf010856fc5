# mainstay-shim: static, without the C++ runtime: nothing of it that could throw, allocate or need a page that is not there.
set(mainstay_shim_flags -fno-exceptions -fno-rtti -fno-threadsafe-statics -fno-asynchronous-unwind-tables -ffunction-sections -fdata-sections)
add_library(mainstay_shimd OBJECT sys.cc options.cc identity.cc image.cc upgrade.cc environment.cc extensions.cc tools.cc procs.cc mode.cc dirwork.cc database.cc toolrun.cc server.cc loop.cc install.cc logs.cc open_files.cc)
target_link_libraries(mainstay_shimd PUBLIC mainstay::shim_wire PRIVATE $<BUILD_INTERFACE:mainstay_flags>)
target_compile_options(mainstay_shimd PRIVATE ${mainstay_shim_flags})
target_compile_definitions(mainstay_shimd PRIVATE MAINSTAY_SHIM_VERSION="${PROJECT_VERSION}")

add_executable(mainstay-shim main.cc)
target_link_libraries(mainstay-shim PRIVATE mainstay_shimd $<BUILD_INTERFACE:mainstay_flags>)
target_compile_options(mainstay-shim PRIVATE ${mainstay_shim_flags} -fPIE)
if(NOT MAINSTAY_SANITIZE)
  # Resident size is part of the contract (<= 1 MiB, all of it locked), so the shim is optimized in every build type. Linked by
  # the C driver: a use of the C++ runtime is a link error.
  target_compile_options(mainstay_shimd PRIVATE -O2)
  target_compile_options(mainstay-shim PRIVATE -O2)
  if(NOT MAINSTAY_EMBEDDED)  # a parent project may have no C compiler
    set_target_properties(mainstay-shim PROPERTIES LINKER_LANGUAGE C)
  endif()
  target_link_options(mainstay-shim PRIVATE -static-pie -Wl,--gc-sections -Wl,-z,relro,-z,now -Wl,-z,noexecstack)
  if(MAINSTAY_AGENT AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # it needs glibc 2.36, and Debian 12's ld has it only there
    target_link_options(mainstay-shim PRIVATE LINKER:-z,pack-relative-relocs)  # 40 KiB less
  endif()
  set_target_properties(mainstay-shim PROPERTIES SKIP_BUILD_RPATH ON)  # a static program that has one crashes at its start
endif()
install(TARGETS mainstay-shim RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
