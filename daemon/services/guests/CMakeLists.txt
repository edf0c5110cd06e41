lockstep_room(daemon/services/guests
  SOURCES domain.cpp
  DEPENDS kernel/base daemon/base/xml
  PRIVATE fmt::fmt)

add_executable(lockstep-guest guest.cpp guest_service.cpp handover.cpp main.cpp)
target_link_libraries(lockstep-guest PRIVATE daemon_services_guests daemon_services_facts fmt::fmt
                      nlohmann_json::nlohmann_json)
lockstep_room_options(lockstep-guest)
install(TARGETS lockstep-guest RUNTIME DESTINATION lib/lockstep)
