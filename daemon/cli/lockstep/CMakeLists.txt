lockstep_program(lockstep
  SOURCES arrival.cpp command_help.cpp drain_command.cpp handler_commands.cpp main.cpp move_commands.cpp
          status_view.cpp working_directory.cpp
  DEPENDS agent/config agent/daemon_client agent/status daemon/handlers
  LIBRARIES nlohmann_json::nlohmann_json CLI11::CLI11)
install(TARGETS lockstep RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
