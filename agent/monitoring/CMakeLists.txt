pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)

lockstep_room(agent/monitoring
  SOURCES connection_limits.cpp metrics_text.cpp page_state.cpp
  DEPENDS agent/drbdmon agent/status kernel/base kernel/options kernel/state
          kernel/control/protocol
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)

# The page is within the program, so that script and state are always of one version.
file(READ page/index.html page_html)
file(READ page/page.js page_script)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/index.html page/page.js)
configure_file(page/page_files.hpp.in page_files.hpp @ONLY)

add_executable(lockstep-exporter exporter.cpp)
target_include_directories(lockstep-exporter PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(lockstep-exporter PRIVATE kernel_tls agent_monitoring agent_drbdsetup CLI11::CLI11 fmt::fmt
                                                PkgConfig::MICROHTTPD)
target_compile_definitions(lockstep-exporter PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
install(TARGETS lockstep-exporter RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

# Not among Nagios' own: a package of Debian's has one of that name there.
add_executable(check_drbd check_drbd.cpp)
target_link_libraries(check_drbd PRIVATE agent_monitoring agent_drbdsetup CLI11::CLI11 fmt::fmt)
install(TARGETS check_drbd RUNTIME DESTINATION lib/drbd)
target_compile_definitions(check_drbd PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
