lockstep_test(arbiter_change_test SOURCES change_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_node_set_test SOURCES node_set_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_codec_test SOURCES codec_test.cpp DEPENDS daemon/arbiter)

# The whole room in a later version, which knows more formats; nothing is linked from the present one.
get_target_property(sources daemon_arbiter SOURCES)
list(TRANSFORM sources PREPEND ${CMAKE_SOURCE_DIR}/daemon/arbiter/)
add_library(arbiter_later OBJECT ${sources})
lockstep_room_options(arbiter_later)
target_compile_options(arbiter_later PRIVATE -O0)
target_compile_definitions(arbiter_later PUBLIC LOCKSTEP_CODEC_FORMAT=7)
target_link_libraries(arbiter_later PUBLIC daemon_arbiter)
lockstep_test(arbiter_versions_test APART SOURCES versions_test.cpp LIBRARIES arbiter_later)

lockstep_test(arbiter_resource_test SOURCES resource_arbiter_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_survivor_test SOURCES survivor_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_outage_test SOURCES outage_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_own_disk_test SOURCES own_disk_test.cpp DEPENDS daemon/arbiter)
lockstep_test(arbiter_parting_test SOURCES parting_test.cpp DEPENDS daemon/arbiter)
add_library(arbiter_group STATIC group.cpp)
target_include_directories(arbiter_group PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(arbiter_group PUBLIC daemon_arbiter)
lockstep_test(arbiter_standstill_test SOURCES standstill_test.cpp LIBRARIES arbiter_group)
lockstep_test(arbiter_quorum_device_test SOURCES quorum_device_test.cpp LIBRARIES arbiter_group)
lockstep_test(arbiter_ledger_test LONG SOURCES ledger_test.cpp LIBRARIES arbiter_group)
lockstep_test(arbiter_world_test LONG SOURCES world_test.cpp world.cpp world_engines.cpp LIBRARIES arbiter_group)

# The same programs, with many more histories.
add_test(NAME arbiter_histories COMMAND arbiter_ledger_test)
add_test(NAME arbiter_world_histories COMMAND arbiter_world_test)
set_tests_properties(arbiter_histories arbiter_world_histories PROPERTIES LABELS "simulation;slow" TIMEOUT 120
                     ENVIRONMENT "CMOCKA_MESSAGE_OUTPUT=TAP;LOCKSTEP_SEEDS=1-6000")
