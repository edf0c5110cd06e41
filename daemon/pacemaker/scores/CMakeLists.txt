lockstep_room(daemon/pacemaker/scores
  SOURCES attributes.cpp
  DEPENDS kernel/base daemon/pacemaker/cib
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)

add_executable(lockstep-promotion-scores main.cpp)
target_link_libraries(lockstep-promotion-scores PRIVATE daemon_pacemaker_scores daemon_base_process fmt::fmt)
install(TARGETS lockstep-promotion-scores RUNTIME DESTINATION lib/lockstep)
