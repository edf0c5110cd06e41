# What the room of corosync tells, on three nodes that run it.
add_executable(corosync_probe corosync_probe.cpp)
target_link_libraries(corosync_probe PRIVATE daemon_cluster_corosync daemon_arbiter kernel_base fmt::fmt
                      nlohmann_json::nlohmann_json)

lockstep_scenarios(process_group 120 process_group_scenarios.py $<TARGET_FILE:corosync_probe>)
lockstep_scenarios(corosync_change 400 corosync_change_scenarios.py)
lockstep_scenarios(quorum_device 600 quorum_device_scenarios.py)
lockstep_scenarios(source_address_6 400 source_address_scenarios.py ipv6)
lockstep_scenarios(source_address_4 400 source_address_scenarios.py ipv4)
lockstep_scenarios(source_address_pacemaker 600 source_address_scenarios.py ipv6 pacemaker)
