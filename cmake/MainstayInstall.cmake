# The component "library" of `cmake --install`, for programs that want the election without the agent (docs/LIBRARY.md). Build the
# target mainstay_elector, or the agent, first.
#
#   include/mainstay/elector.h        mainstay::elector
#   include/mainstay/lib/*/*.h        mainstay::lease and the others, included as "lib/lease/elector.h" as in this tree
#   lib/libmainstay_*.a, lib/cmake/mainstay/
if(NOT MAINSTAY_INSTALL)
  # The rules stay, out of the way: a parent that exports a target of its own which links ours needs them. But they cannot name a
  # dependency that the parent builds itself.
  set(only_on_request EXCLUDE_FROM_ALL)
  foreach(dependency absl::statusor nlohmann_json::nlohmann_json OpenSSL::SSL)
    if(TARGET ${dependency})
      get_target_property(imported ${dependency} IMPORTED)
      if(NOT imported)
        return()
      endif()
    endif()
  endforeach()
else()
  set(only_on_request)
endif()
include(CMakePackageConfigHelpers)
set(config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/mainstay)
set(component COMPONENT library ${only_on_request})

function(mainstay_install export)
  cmake_parse_arguments(I "" "" "TARGETS;HEADERS" ${ARGN})
  foreach(name ${I_TARGETS})
    set_target_properties(mainstay_${name} PROPERTIES EXPORT_NAME ${name})
    install(TARGETS mainstay_${name} EXPORT ${export} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} ${component})
  endforeach()
  foreach(folder ${I_HEADERS})
    file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/lib/${folder}/*.h)
    list(FILTER headers EXCLUDE REGEX "_internal[.]h$")
    install(FILES ${headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/mainstay/lib/${folder} ${component})
  endforeach()
  install(EXPORT ${export} NAMESPACE mainstay:: FILE ${export}Targets.cmake DESTINATION ${config_dir} ${component})
endfunction()

mainstay_install(mainstay TARGETS base election lease HEADERS base election lease)
if(MAINSTAY_KUBE)
  mainstay_install(mainstayKube TARGETS dep_openssl dep_yaml net kube lease_kube elector HEADERS net kube lease/kube)
  install(FILES ${PROJECT_SOURCE_DIR}/include/mainstay/elector.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/mainstay ${component})
  if(PROJECT_IS_TOP_LEVEL AND MAINSTAY_AGENT AND MAINSTAY_RPC)
    add_dependencies(mainstay mainstay_elector)  # whoever has built the agent can install the library
  endif()
endif()

configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/mainstayConfig.cmake.in ${PROJECT_BINARY_DIR}/mainstayConfig.cmake
  INSTALL_DESTINATION ${config_dir})
# What a program used of an earlier version stays (test/compat), so 0.2 answers a request for 0.1.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/mainstayConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/mainstayConfig.cmake ${PROJECT_BINARY_DIR}/mainstayConfigVersion.cmake
  DESTINATION ${config_dir} ${component})
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} ${component})
