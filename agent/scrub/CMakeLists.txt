lockstep_room(agent/scrub
  SOURCES bookmark.cpp resource_scrub.cpp
  DEPENDS agent/drbdsetup kernel/base kernel/options kernel/state kernel/control/protocol
  PRIVATE fmt::fmt)

add_executable(lockstep-scrub main.cpp)
target_link_libraries(lockstep-scrub PRIVATE agent_scrub CLI11::CLI11 fmt::fmt)
install(TARGETS lockstep-scrub RUNTIME DESTINATION lib/lockstep)
