lockstep_room(daemon/services/containers
  SOURCES container.cpp project_health.cpp project_report.cpp
  DEPENDS kernel/base daemon/services/facts
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)

add_executable(lockstep-compose engine.cpp handover.cpp kernel_view.cpp main.cpp opened_files.cpp
               project_files.cpp project_service.cpp project_survey.cpp volume_store.cpp)
target_link_libraries(lockstep-compose PRIVATE daemon_services_containers fmt::fmt nlohmann_json::nlohmann_json)
lockstep_room_options(lockstep-compose)
install(TARGETS lockstep-compose RUNTIME DESTINATION lib/lockstep)
