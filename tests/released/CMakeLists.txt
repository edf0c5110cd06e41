# What released versions sent and stored: see tests/fixtures/released/README.md.
lockstep_test(released_packets SOURCES packets_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS released)
lockstep_define_path(released_packets RELEASED_PACKETS tests/fixtures/released)
lockstep_test(released_messages SOURCES messages_test.cpp DEPENDS daemon/supervision LABELS released)
lockstep_define_path(released_messages RELEASED_FIXTURES tests/fixtures/released)
lockstep_test(released_service_files APART SOURCES service_files_test.cpp LABELS released LIBRARIES nlohmann_json::nlohmann_json
              DEPENDS daemon/base/process daemon/cli/change daemon/cli/recipe daemon/cluster/store daemon/services/rehearsal
                      daemon/supervision)
lockstep_define_path(released_service_files RELEASED_FIXTURES tests/fixtures/released)

add_test(NAME released_disks
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/released_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(released_disks PROPERTIES LABELS released TIMEOUT 800 COST 200)
add_test(NAME released_versions_and_rollback
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/later_formats_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(released_versions_and_rollback PROPERTIES LABELS released TIMEOUT 600 COST 100)
add_test(NAME released_operations
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/operations_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(released_operations PROPERTIES LABELS released TIMEOUT 900 COST 200)
# Its nodes boot a Debian, which `./check` does not install.
add_test(NAME released_service
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/operations_scenarios.py ${CMAKE_BINARY_DIR}/stage --booted)
set_tests_properties(released_service PROPERTIES LABELS cluster TIMEOUT 900)

# The first run builds the release.
foreach(release IN ITEMS e9994da6 51837eae 30d5ab7b 6c8715d7)
  add_test(NAME rolling_upgrade_${release}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_scenarios.py ${CMAKE_BINARY_DIR}/stage
                   ${LOCKSTEP_KEPT} ${release})
  set_tests_properties(rolling_upgrade_${release} PROPERTIES LABELS upgrade TIMEOUT 2400)
endforeach()
