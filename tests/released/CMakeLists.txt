# What released versions sent and stored: see tests/fixtures/released/README.md.
lockstep_test(released_packets SOURCES packets_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS released)
lockstep_define_path(released_packets RELEASED_PACKETS tests/fixtures/released/e9994da6/packets.txt)

add_test(NAME released_disks
         COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/cluster/released_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(released_disks PROPERTIES LABELS released TIMEOUT 400 COST 100)

# The first run builds the release.
add_test(NAME rolling_upgrade
         COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/cluster/upgrade_scenarios.py ${CMAKE_BINARY_DIR}/stage
                 ${LOCKSTEP_KEPT})
set_tests_properties(rolling_upgrade PROPERTIES LABELS upgrade TIMEOUT 1800)
