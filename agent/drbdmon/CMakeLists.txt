pkg_check_modules(NCURSES REQUIRED IMPORTED_TARGET ncursesw)

lockstep_room(agent/drbdmon
  SOURCES changes.cpp cluster_watch.cpp observer.cpp picture.cpp
  DEPENDS agent/daemon_client agent/drbdsetup kernel/base agent/status kernel/options kernel/state kernel/control/protocol
  PRIVATE fmt::fmt)

add_executable(drbdmon command.cpp main.cpp terminal.cpp)
target_link_libraries(drbdmon PRIVATE agent_drbdmon agent_drbdsetup CLI11::CLI11 fmt::fmt PkgConfig::NCURSES)
install(TARGETS drbdmon RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
# ncurses asks for an older _XOPEN_SOURCE than the C library has set in the precompiled header.
target_compile_options(drbdmon PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-macro-redefined>)
