# What the room of corosync tells, on three nodes that run it.
add_executable(corosync_probe corosync_probe.cpp)
target_link_libraries(corosync_probe PRIVATE daemon_corosync daemon_arbiter kernel_base fmt::fmt
                      nlohmann_json::nlohmann_json)

add_test(NAME process_group
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../process_group_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage $<TARGET_FILE:corosync_probe>)
set_tests_properties(process_group PROPERTIES LABELS cluster TIMEOUT 120)

# A daemon of a later version: it writes another format where all members of the group know that.
add_executable(lockstepd-later $<TARGET_OBJECTS:lockstepd> $<TARGET_OBJECTS:arbiter_later>)
find_package(CLI11 REQUIRED)
pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
get_target_property(libraries lockstepd LINK_LIBRARIES)
target_link_libraries(lockstepd-later PRIVATE ${libraries})

add_test(NAME daemon
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../daemon_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage $<TARGET_FILE:lockstepd-later>)
set_tests_properties(daemon PROPERTIES LABELS cluster TIMEOUT 300)

add_test(NAME placement
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../placement_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(placement PROPERTIES LABELS cluster TIMEOUT 400)

add_test(NAME disk_errors
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../disk_error_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(disk_errors PROPERTIES LABELS cluster TIMEOUT 300)

add_test(NAME two_nodes
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../two_nodes_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(two_nodes PROPERTIES LABELS cluster TIMEOUT 300)

foreach(name IN ITEMS corosync_change local_user storage_fencing)
  add_test(NAME ${name}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/../${name}_scenarios.py ${CMAKE_BINARY_DIR}/stage)
  set_tests_properties(${name} PROPERTIES LABELS cluster TIMEOUT 400)
endforeach()
