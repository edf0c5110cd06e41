lockstep_room(daemon/cli/disaster_recovery
  SOURCES assessment.cpp
  DEPENDS agent/config agent/drbdsetup daemon/base/process kernel/base kernel/options kernel/state
          kernel/control/protocol
  PRIVATE fmt::fmt)

add_executable(lockstep-takeover main.cpp)
target_link_libraries(lockstep-takeover PRIVATE daemon_cli_disaster_recovery CLI11::CLI11 fmt::fmt)
install(TARGETS lockstep-takeover RUNTIME DESTINATION lib/lockstep)
