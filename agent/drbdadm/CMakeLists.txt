lockstep_room(agent/drbdadm
              SOURCES commands.cpp command_line.cpp runner.cpp backend.cpp backend_83.cpp backend_proxy.cpp actions_83.cpp status_83.cpp
                      deferred.cpp registry.cpp handlers.cpp difference.cpp actions.cpp adjust.cpp queries.cpp wait.cpp
                      load.cpp programs.cpp driver_version.cpp program.cpp mesh_peers.cpp mesh_actions.cpp
                      secrets.cpp last_valid.cpp fallback.cpp quorum_guard.cpp
              DEPENDS kernel/base kernel/options agent/config
              PRIVATE fmt::fmt kernel_control_protocol)
target_compile_definitions(agent_drbdadm PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")

add_executable(drbdadm main.cpp)
target_link_libraries(drbdadm PRIVATE agent_drbdadm)
install(TARGETS drbdadm RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
