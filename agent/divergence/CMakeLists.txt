lockstep_room(agent/divergence
  SOURCES report.cpp
  DEPENDS agent/config agent/drbdsetup agent/snapshot kernel/base kernel/format kernel/options kernel/state
          kernel/control/protocol
  PRIVATE fmt::fmt)

add_executable(lockstep-divergence main.cpp)
target_link_libraries(lockstep-divergence PRIVATE agent_divergence CLI11::CLI11 fmt::fmt)
install(TARGETS lockstep-divergence RUNTIME DESTINATION lib/lockstep)
