lockstep_room(agent/drbdlinks
  SOURCES busy_mount.cpp calls.cpp carry_out.cpp change.cpp command_line.cpp commands.cpp configuration.cpp
          console.cpp edits.cpp entries.cpp files.cpp holders.cpp initialize.cpp local_files.cpp look.cpp
          meta_data.cpp plan.cpp run_program.cpp
          selinux_context.cpp services.cpp status.cpp step.cpp
  DEPENDS kernel/base agent/config
  PRIVATE fmt::fmt)
target_compile_definitions(agent_drbdlinks PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")

add_executable(drbdlinks main.cpp)
target_link_libraries(drbdlinks PRIVATE agent_drbdlinks)
install(TARGETS drbdlinks RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

# The program is its own resource agent: ocf:lockstep:drbdlinks, and under the name by which clusters know
# the original.
foreach(provider lockstep tummy)
  install(CODE "
    set(directory \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/ocf/resource.d/${provider}\")
    file(MAKE_DIRECTORY \"\${directory}\")
    file(CREATE_LINK ../../../../sbin/drbdlinks \"\${directory}/drbdlinks\" SYMBOLIC)")
endforeach()
