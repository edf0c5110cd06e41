# Clusters: the engines of a pair or a mesh, with the daemons of three to five nodes.
add_library(simulation_core_host STATIC core_host.cpp)
target_link_libraries(simulation_core_host PUBLIC arbiter_group daemon_core fmt::fmt)
lockstep_room_options(simulation_core_host)

add_library(simulation_cluster STATIC cluster.cpp cluster_absence.cpp cluster_faults.cpp cluster_growth.cpp
            cluster_history.cpp daemon_process.cpp engine_events.cpp node_programs.cpp node_services.cpp
            cluster_setup.cpp mesh_cluster_history.cpp partial_failures.cpp simulated_probes.cpp
            witness.cpp)
target_link_libraries(simulation_cluster PUBLIC simulation_world simulation_core_host agent_drbdsetup
                      agent_daemon_client daemon_lockstepd_engines kernel_control
                      kernel_control_binding)
lockstep_room_options(simulation_cluster)

lockstep_test(simulation_restored_machine APART SOURCES restored_machine_test.cpp LIBRARIES simulation_cluster
              LABELS simulation)
lockstep_test(simulation_relations LONG SOURCES relations_test.cpp related_cluster.cpp DEPENDS daemon/resource
              LIBRARIES simulation_core_host fmt::fmt LABELS simulation)
set_tests_properties(simulation_relations PROPERTIES COST 10) # it would otherwise be the last to begin
