lockstep_test(daemon_state_directory_test SOURCES state_directory_test.cpp DEPENDS daemon/cluster/store)
lockstep_test(daemon_node_names_test SOURCES node_names_test.cpp DEPENDS daemon/cluster/store)
lockstep_test(daemon_request_test SOURCES request_test.cpp DEPENDS agent/daemon_client)

# Of the program's own sources.
lockstep_test(daemon_resource_table_test
              SOURCES resource_table_test.cpp ${CMAKE_SOURCE_DIR}/daemon/lockstepd/resource_table.cpp
              DEPENDS kernel/base agent/config agent/drbdadm)
target_include_directories(daemon_resource_table_test
                           PRIVATE ${CMAKE_BINARY_DIR}/rooms/daemon/lockstepd)
