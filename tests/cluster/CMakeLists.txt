# Scenario tests against real kernels and tools, one directory a subject.
file(GLOB subjects CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(list IN LISTS subjects)
  get_filename_component(directory ${list} DIRECTORY)
  add_subdirectory(${directory})
endforeach()

# The nodes run what is installed in the build's stage: `prepare_stage` of tests/support/prepare.sh.
# Each test has its own nodes and networks, and waits most of the time: they run beside each other.
# `./check long` runs the whole matrix.
add_test(NAME fault_matrix
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/matrix_scenarios.py ${CMAKE_BINARY_DIR}/stage
                 pair/primary/engine/hangs tiebreaker/primary/client-network/dies pair/voter/system-disk/dies)
set_tests_properties(fault_matrix PROPERTIES LABELS cluster TIMEOUT 300 RESOURCE_LOCK demo)
lockstep_label(failover fault_matrix)
add_test(NAME pacemaker_matrix
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/matrix_scenarios.py ${CMAKE_BINARY_DIR}/stage --jobs 2
                 pacemaker_pair/primary/engine/hangs pacemaker_alone/primary/engine/hangs
                 pacemaker_pair/secondary/pacemaker/ban pacemaker_two_nodes/primary/node/dies)
add_test(NAME quorum_device
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/quorum_device_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(pacemaker_matrix quorum_device PROPERTIES LABELS cluster TIMEOUT 600)
foreach(topology IN ITEMS pair fenced_pair tiebreaker three fenced_three)
  add_test(NAME supervision_${topology} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/supervision_scenarios.py
                                                ${CMAKE_BINARY_DIR}/stage ${topology})
  set_tests_properties(supervision_${topology} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()
foreach(topology IN ITEMS pair three fenced_three)
  add_test(NAME host_${topology} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/host_scenarios.py
                                         ${CMAKE_BINARY_DIR}/stage ${topology})
  set_tests_properties(host_${topology} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()
add_test(NAME pair
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/pair_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(pair PROPERTIES LABELS cluster TIMEOUT 400)
add_test(NAME walkthrough
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/walkthrough_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(walkthrough PROPERTIES LABELS cluster TIMEOUT 300)
foreach(nodes IN ITEMS pair cluster)
  add_test(NAME manual_typed_${nodes}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_scenarios.py ${CMAKE_BINARY_DIR}/stage
                   ${nodes})
  set_tests_properties(manual_typed_${nodes} PROPERTIES LABELS cluster TIMEOUT 400)
endforeach()
add_test(NAME manual_typed_pacemaker
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_pacemaker_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(manual_typed_pacemaker PROPERTIES LABELS cluster TIMEOUT 900)
add_test(NAME kills
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kills_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(kills PROPERTIES LABELS cluster TIMEOUT 400)
add_test(NAME recovery
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/recovery_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(recovery PROPERTIES LABELS cluster TIMEOUT 400)
add_test(NAME administration
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/administration_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(administration PROPERTIES LABELS cluster TIMEOUT 300)
add_test(NAME tools_9
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tools_9_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(tools_9 PROPERTIES LABELS cluster TIMEOUT 300)
foreach(name IN ITEMS ganeti linstor migration permanent_device mesh mesh_tools_9 mesh_daemon mesh_pacemaker)
  add_test(NAME ${name}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_scenarios.py ${CMAKE_BINARY_DIR}/stage)
  set_tests_properties(${name} PROPERTIES LABELS cluster TIMEOUT 400)
endforeach()
add_test(NAME starters
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/starters_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(starters PROPERTIES LABELS cluster TIMEOUT 200)
add_test(NAME resize
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/resize_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(resize PROPERTIES LABELS cluster TIMEOUT 300)
add_test(NAME block_size
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/block_size_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(block_size PROPERTIES LABELS cluster TIMEOUT 200)
add_test(NAME drbdmon
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/drbdmon_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(drbdmon PROPERTIES LABELS cluster TIMEOUT 200)
foreach(subject page setup add apply relation spread)
  add_test(NAME ${subject}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_scenarios.py ${CMAKE_BINARY_DIR}/stage)
  set_tests_properties(${subject} PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()
add_test(NAME add_pacemaker
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/add_scenarios.py ${CMAKE_BINARY_DIR}/stage pacemaker)
set_tests_properties(add_pacemaker PROPERTIES LABELS cluster TIMEOUT 600)
add_test(NAME monitoring
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(monitoring PROPERTIES LABELS cluster TIMEOUT 200)
add_test(NAME volumes
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/volumes_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(volumes PROPERTIES LABELS cluster TIMEOUT 300)
add_test(NAME bad_peer
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/bad_peer_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(bad_peer PROPERTIES LABELS cluster TIMEOUT 300)

# Clusters that fail, and what judges them.
lockstep_program_test(device_history
                      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/device_history_test.py)
foreach(nodes IN ITEMS 3 5)
  add_test(NAME failover_${nodes}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/failover_scenarios.py
                   ${CMAKE_BINARY_DIR}/stage ${nodes})
  set_tests_properties(failover_${nodes} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()
add_test(NAME outage
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/outage_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(outage PROPERTIES LABELS cluster TIMEOUT 400)
# Some sequences of random faults, the same ones each time. `./check long` draws a hundred new ones.
foreach(nodes IN ITEMS 3 4 5)
  add_test(NAME failover_sequences_${nodes}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/failover_sequences.py
                   ${CMAKE_BINARY_DIR}/stage ${nodes} 8 1)
  set_tests_properties(failover_sequences_${nodes} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()

# The agent alone, and what Pacemaker makes of it.
add_test(NAME ocf_agent
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/ocf_agent_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(ocf_agent PROPERTIES LABELS cluster TIMEOUT 400)
add_test(NAME pacemaker
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/pacemaker_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(pacemaker PROPERTIES LABELS cluster TIMEOUT 900)
add_test(NAME constraints
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/constraint_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(constraints PROPERTIES LABELS cluster TIMEOUT 600)
foreach(story IN ITEMS fault pair)
  add_test(NAME pacemaker_${story}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/pacemaker_${story}_scenarios.py
                   ${CMAKE_BINARY_DIR}/stage)
  set_tests_properties(pacemaker_${story} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()

# They take the longest, and so begin first: also where no earlier run has told that.
set_tests_properties(pacemaker_fault failover_3 PROPERTIES COST 500)

# In a fresh Debian, made once.
add_test(NAME package
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/package_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/debian-root)
set_tests_properties(package PROPERTIES LABELS package TIMEOUT 900)
add_test(NAME bad_surroundings
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/bad_surroundings_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(bad_surroundings PROPERTIES LABELS cluster TIMEOUT 300)
foreach(topology IN ITEMS pair three)
  add_test(NAME broken_file_${topology} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/broken_file_scenarios.py
                                                ${CMAKE_BINARY_DIR}/stage ${topology})
  set_tests_properties(broken_file_${topology} PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()
foreach(hosts IN ITEMS 2 3)
  add_test(NAME written_defaults_${hosts} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/written_defaults_scenarios.py
                                                  ${CMAKE_BINARY_DIR}/stage ${hosts})
  set_tests_properties(written_defaults_${hosts} PROPERTIES LABELS cluster TIMEOUT 300)
endforeach()
add_test(NAME handlers
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/handler_scenarios.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(handlers PROPERTIES LABELS cluster TIMEOUT 600)

# Engines and a loop of the daemon's, without a stage.
if(NOT LOCKSTEP_SANITIZE)
  add_executable(engines_probe engines_probe.cpp)
  target_link_libraries(engines_probe PRIVATE daemon_engines)
  add_test(NAME daemon_engines
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/daemon_engines_scenarios.py
                   $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup>
                   $<TARGET_FILE:drbdmeta> $<TARGET_FILE:drbdadm> $<TARGET_FILE:engines_probe>)
  set_tests_properties(daemon_engines PROPERTIES LABELS cluster TIMEOUT 120)
endif()

add_test(NAME replacement
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/replacement_scenarios.py ${CMAKE_BINARY_DIR}/stage)
add_test(NAME mesh_quorum
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/quorum_scenarios.py ${CMAKE_BINARY_DIR}/stage)
add_test(NAME divergence
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/divergence_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(divergence replacement mesh_quorum PROPERTIES LABELS cluster TIMEOUT 400)
foreach(hosts IN ITEMS 2 3)
  add_test(NAME tls_${hosts}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tls_scenarios.py ${CMAKE_BINARY_DIR}/stage ${hosts})
  set_tests_properties(tls_${hosts} PROPERTIES LABELS cluster TIMEOUT 600)
  add_test(NAME features_${hosts}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/features_scenarios.py ${CMAKE_BINARY_DIR}/stage ${hosts})
  add_test(NAME auto_promote_${hosts}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/auto_promote_scenarios.py ${CMAKE_BINARY_DIR}/stage ${hosts})
  add_test(NAME hung_disk_${hosts}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/hung_disk_scenarios.py ${CMAKE_BINARY_DIR}/stage ${hosts})
  set_tests_properties(features_${hosts} auto_promote_${hosts} hung_disk_${hosts} PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()

foreach(part IN ITEMS hosts pair)
  add_test(NAME growth_${part}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/growth_scenarios.py ${CMAKE_BINARY_DIR}/stage ${part})
  set_tests_properties(growth_${part} PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()

add_test(NAME drbd_9_mode COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/drbd_9_mode_scenarios.py ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(drbd_9_mode PROPERTIES LABELS cluster TIMEOUT 600)
