lockstep_room(daemon/pacemaker/forecast
  SOURCES fencer_rules.cpp forecast.cpp sbd_settings.cpp scheduler_report.cpp
  DEPENDS kernel/base agent/status daemon/pacemaker/cib daemon/base/xml
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)

add_executable(lockstep-forecast main.cpp)
target_link_libraries(lockstep-forecast PRIVATE daemon_pacemaker_forecast daemon_base_process fmt::fmt nlohmann_json::nlohmann_json)
install(TARGETS lockstep-forecast RUNTIME DESTINATION lib/lockstep)
