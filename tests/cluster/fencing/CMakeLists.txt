# A fencer on nodes that run corosync and Pacemaker.
add_executable(fencing_probe fencing_probe.cpp)
target_link_libraries(fencing_probe PRIVATE daemon_fencing daemon_cluster_corosync kernel_base fmt::fmt)

lockstep_scenarios(fencing 180 fencing_scenarios.py $<TARGET_FILE:fencing_probe>)
lockstep_scenarios(storage_fencing 400 storage_fencing_scenarios.py)
lockstep_scenarios(two_nodes 300 two_nodes_scenarios.py)
