lockstep_room(daemon/forecast
  SOURCES fencer_rules.cpp forecast.cpp scheduler_report.cpp
  DEPENDS kernel/base agent/status daemon/cib daemon/xml
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)

add_executable(lockstep-forecast main.cpp)
target_link_libraries(lockstep-forecast PRIVATE daemon_forecast daemon_process fmt::fmt nlohmann_json::nlohmann_json)
install(TARGETS lockstep-forecast RUNTIME DESTINATION lib/lockstep)
