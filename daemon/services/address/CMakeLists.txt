lockstep_room(daemon/services/address
  SOURCES kernel_address.cpp primary_proof.cpp
  DEPENDS kernel/base agent/drbdsetup daemon/base/loop daemon/config daemon/services/steps)

add_executable(lockstep-address main.cpp)
target_link_libraries(lockstep-address PRIVATE daemon_services_address)
install(TARGETS lockstep-address RUNTIME DESTINATION lib/lockstep)
