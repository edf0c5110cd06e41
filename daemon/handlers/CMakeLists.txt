lockstep_room(daemon/handlers
  SOURCES carry_out.cpp handler_table.cpp notice.cpp occasion.cpp plan.cpp reset.cpp rules.cpp
          this_node.cpp
  DEPENDS kernel/base agent/daemon_client daemon/base/process daemon/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)

add_executable(lockstep-notify notify.cpp)
target_compile_definitions(lockstep-notify PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstep-notify PRIVATE daemon_handlers fmt::fmt CLI11::CLI11)
install(TARGETS lockstep-notify RUNTIME DESTINATION lib/lockstep)

# The names that handlers {} of configurations have for it.
foreach(event "" -split-brain -out-of-sync -io-error -pri-lost -pri-lost-after-sb -pri-on-incon-degr
        -emergency-reboot -emergency-shutdown)
  install(CODE "
    set(directory \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/drbd\")
    file(MAKE_DIRECTORY \"\${directory}\")
    file(CREATE_LINK ../lockstep/lockstep-notify \"\${directory}/notify${event}.sh\" SYMBOLIC)")
endforeach()
