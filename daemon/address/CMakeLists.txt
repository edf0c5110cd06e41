lockstep_room(daemon/address
  SOURCES kernel_address.cpp
  DEPENDS kernel/base agent/drbdsetup daemon/promoter)

add_executable(lockstep-address main.cpp)
target_link_libraries(lockstep-address PRIVATE daemon_address)
install(TARGETS lockstep-address RUNTIME DESTINATION lib/lockstep)
