lockstep_room(agent/drbdsetup
  SOURCES address.cpp arguments.cpp change_commands.cpp check_resize.cpp command_table.cpp
          console.cpp engine_client.cpp engine_launch.cpp engines.cpp event_text.cpp
          events_command.cpp json_text.cpp legacy_grammar.cpp life_commands.cpp messages.cpp
          proc_text.cpp program.cpp query_commands.cpp session.cpp sh_status_text.cpp show_text.cpp
          state_lines.cpp engine_watch.cpp commands_of_9.cpp grammar_of_9.cpp settings_of_9.cpp
          status_text.cpp usage.cpp wait_command.cpp wrapped_text.cpp forced_promotion.cpp
          engine_kill.cpp file_system_freeze.cpp
  DEPENDS kernel/base kernel/options kernel/state kernel/format kernel/control/protocol
          agent/drbdmeta agent/freeze agent/status
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)

add_executable(drbdsetup main.cpp)
target_link_libraries(drbdsetup PRIVATE agent_drbdsetup)
install(TARGETS drbdsetup RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

# drbd-utils' own drbdadm looks for it under this name where the driver is 8.4.
install(CODE "
  file(CREATE_LINK drbdsetup
       \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_SBINDIR}/drbdsetup-84\" SYMBOLIC)")
