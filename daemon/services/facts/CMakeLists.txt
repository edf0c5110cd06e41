lockstep_room(daemon/services/facts
  SOURCES data_report.cpp file_class.cpp inquiry.cpp listeners.cpp node_needs.cpp outside_writes.cpp
          process_facts.cpp service_files.cpp storage_map.cpp unit_family.cpp
  DEPENDS kernel/base daemon/base/loop daemon/services/mounts daemon/base/process daemon/services/steps
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)

add_executable(lockstep-facts examiner.cpp fork_log.cpp hang_watch.cpp main.cpp service_findings.cpp
               service_lookup.cpp service_members.cpp write_watch.cpp)
target_link_libraries(lockstep-facts PRIVATE daemon_services_facts fmt::fmt)
lockstep_room_options(lockstep-facts)
install(TARGETS lockstep-facts RUNTIME DESTINATION lib/lockstep)
