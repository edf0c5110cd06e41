# The shipped kernel/replica in virtual time. `world` has the nodes, their faults and the checks, and
# `random` draws runs from a seed. The other folders hold stories with a known course, by subject.
add_library(simulation_world STATIC world/checks.cpp world/disk.cpp world/error_checker.cpp world/faults.cpp
            world/mesh_constraint.cpp world/pair_world.cpp
            world/mesh_world.cpp world/metadata_tools.cpp world/model.cpp world/network.cpp world/node.cpp
            world/node_recovery.cpp world/node_rollback.cpp world/takeover.cpp
            world/observer.cpp world/wiretap.cpp world/world.cpp world/write_back_checker.cpp
            random/history.cpp random/history_commands.cpp random/history_faults.cpp random/history_fencing.cpp
            random/history_peace.cpp random/history_settings.cpp random/history_takeover.cpp
            random/mesh_history.cpp random/mesh_history_settings.cpp)
target_include_directories(simulation_world PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(simulation_world PUBLIC kernel_replica)
lockstep_room_options(simulation_world)
# It compares and copies sectors by the million.
target_compile_options(simulation_world PRIVATE $<$<CONFIG:RelWithDebInfo>:-O3>)
# The C library copies a few sectors in a third of the time that the compiler's own instruction takes.
set_source_files_properties(world/disk.cpp PROPERTIES COMPILE_OPTIONS "-fno-builtin-memcpy;-fno-builtin-memset")

function(lockstep_stories folder)
  foreach(subject IN LISTS ARGN)
    lockstep_test(simulation_${subject} SOURCES ${folder}/${subject}_test.cpp DEPENDS kernel/replica
                  LIBRARIES simulation_world LABELS simulation)
  endforeach()
endfunction()

lockstep_stories(administration administration auto_promote congestion disk_options handshake_commands net_options
                 operation peer_settings resource_options split_options)
lockstep_stories(data_path commit completion concurrent_writes full_log integrity received_writes two_primaries
                 waits write_back write_order)
lockstep_stories(disks attach block_size both_disks disk_return failed_write hung_disk restored_disk scrub)
lockstep_test(simulation_distant_takeover APART SOURCES distant/distant_takeover_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS simulation)
lockstep_stories(drbd9 drbd_9_peer generation_probe in_kernel_peer mesh_mixed metadata_v09 mixed_busy_source
                 mixed_meeting mixed_packets mixed_recovery mixed_resync)
lockstep_stories(fencing fencing_disk fencing_promotion fencing_resync fencing handlers leaning_primary read_lease
                 recovery resent_writes)
lockstep_stories(mesh mesh_commands mesh_fencing mesh_handlers mesh_hosts mesh_indirect_resync mesh_lease
                 mesh_membership mesh_pass_on mesh_policies mesh_primaries mesh_protocols mesh_quorum
                 mesh_resize mesh_restart mesh_resync mesh_split_brain mesh_status mesh_stream)
lockstep_stories(mesh mesh_backlog)
lockstep_test(simulation_mesh_reconfiguration APART SOURCES mesh/mesh_reconfiguration_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS simulation)
lockstep_stories(resize resize_faults resize_races resize volume_added volume_removed)
lockstep_stories(resync full_sync_start generation large_bitmap large_volume lasting_marks locked_areas pace
                 resync_order split_brain sync_end)
lockstep_stories(world oracle)
lockstep_test(simulation SOURCES data_path/scenario_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS simulation)

include(${CMAKE_SOURCE_DIR}/tests/support/fixtures.cmake)
lockstep_unpack_fixtures(wire9 captures.tar.xz)
add_library(simulation_recorded_peer STATIC drbd9/recorded_peer.cpp ../support/drbd_capture.cpp
            ../support/tcp_capture.cpp)
target_link_libraries(simulation_recorded_peer PUBLIC simulation_world fmt::fmt)
foreach(subject IN ITEMS drbd_9_recordings mixed_recordings numbered_recordings versions)
  lockstep_test(simulation_${subject} SOURCES drbd9/${subject}_test.cpp DEPENDS kernel/replica
                LIBRARIES simulation_recorded_peer LABELS simulation)
  lockstep_use_fixtures(simulation_${subject})
endforeach()
lockstep_define_path(simulation_versions LOCKSTEP_COMPATIBILITY_PAGE doc/compatibility.md)
lockstep_test(simulation_allocation
              SOURCES data_path/allocation_test.cpp ../support/allocation_count.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS simulation)

lockstep_test(simulation_io_errors SOURCES disks/io_error_test.cpp DEPENDS kernel/replica
              LIBRARIES simulation_world LABELS simulation)

add_subdirectory(cluster)

add_executable(simulate random/simulate.cpp random/distant_history.cpp random/maintenance_history.cpp random/metadata_dump.cpp)
target_link_libraries(simulate PRIVATE simulation_cluster agent_drbdmeta CLI11::CLI11 fmt::fmt)
# Each has found a fault of its own. Histories that nobody has drawn yet: long_run.py.
add_test(NAME simulation_once_failed
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/long_run.py --once-failed
                 --simulate $<TARGET_FILE:simulate>)
set_tests_properties(simulation_once_failed PROPERTIES LABELS simulation TIMEOUT 300)

# lockstep_seeds(name count option...): the seeds from 1 to count. `./check` runs the first tenth, and
# `./check full` the rest.
function(lockstep_seeds name count)
  math(EXPR some "${count} / 10")
  math(EXPR next "${some} + 1")
  math(EXPR rest "${count} - ${some}")
  add_test(NAME ${name} COMMAND simulate ${ARGN} --seed 1 --count ${some})
  add_test(NAME ${name}_rest COMMAND simulate ${ARGN} --seed ${next} --count ${rest})
  set_tests_properties(${name}_rest PROPERTIES LABELS "simulation;slow" TIMEOUT 600)
endfunction()

# Thousands of seeds, always the same ones.
foreach(part RANGE 1)
    math(EXPR first "${part} * 1000 + 1")
    add_test(NAME simulation_random_${part}
             COMMAND simulate --seed ${first} --count 1000)
    set_tests_properties(simulation_random_${part} PROPERTIES LABELS simulation TIMEOUT 300)
endforeach()

# Fresh seeds, for `./check long`. A failure prints the command that repeats it.
add_test(NAME simulation_fresh COMMAND simulate --seed random --count 40)
add_test(NAME simulation_fresh_commands COMMAND simulate --commands --seed random --count 20)
add_test(NAME simulation_fresh_clusters COMMAND simulate --cluster --seed random --count 200)
set_tests_properties(simulation_fresh simulation_fresh_commands simulation_fresh_clusters
                     PROPERTIES LABELS fresh TIMEOUT 300)

# Devices ten times as large as what the activity log covers.
lockstep_seeds(simulation_wide 100 --wide)
lockstep_seeds(simulation_large 40 --wide --large)
lockstep_seeds(simulation_mesh_large 300 --mesh --wide --large)
set_tests_properties(simulation_wide simulation_large simulation_mesh_large PROPERTIES LABELS simulation TIMEOUT 300)

lockstep_seeds(simulation_commits 500 --commits --swarm)
lockstep_seeds(simulation_mesh_commits 300 --mesh --commits)
set_tests_properties(simulation_commits simulation_mesh_commits PROPERTIES LABELS simulation TIMEOUT 300)

lockstep_seeds(simulation_caches 500 --caches --swarm)
lockstep_seeds(simulation_mesh_caches 300 --caches --mesh)
lockstep_seeds(simulation_write_back_pair 500 --caches --write-back --swarm)
lockstep_seeds(simulation_write_back_mesh 300 --caches --write-back --mesh)
lockstep_seeds(simulation_write_back_cluster 300 --caches --write-back --cluster)
set_tests_properties(simulation_caches simulation_mesh_caches simulation_write_back_pair simulation_write_back_mesh
                     simulation_write_back_cluster PROPERTIES LABELS simulation TIMEOUT 300)

# A takeover on an asynchronous node, judged after each event and carried out at the end.
lockstep_seeds(simulation_distant 500 --distant)
lockstep_seeds(simulation_mesh_distant 500 --mesh --distant)
set_tests_properties(simulation_distant simulation_mesh_distant PROPERTIES LABELS simulation TIMEOUT 300)

# A Primary that is replaced while it lives reads nothing that is older than what its successor has
# acknowledged.
add_test(NAME simulation_takeover COMMAND simulate --seed 1 --count 500 --story takeover)
set_tests_properties(simulation_takeover PROPERTIES LABELS simulation TIMEOUT 300)

# The same with the daemons of three to five nodes.
lockstep_seeds(simulation_cluster 3000 --cluster)
lockstep_seeds(simulation_quorum_device 1000 --cluster --quorum-device)
set_tests_properties(simulation_cluster simulation_quorum_device PROPERTIES LABELS simulation TIMEOUT 300)

# Engines of Primaries are killed, and the next ones go on with their requests.
add_test(NAME simulation_recovering COMMAND simulate --recovering --seed 1 --count 300)
add_test(NAME simulation_recovering_cluster COMMAND simulate --cluster --recovering --seed 1 --count 500)
set_tests_properties(simulation_recovering simulation_recovering_cluster
                     PROPERTIES LABELS simulation TIMEOUT 300)

# Metadata of DRBD 9, whose superblock has several sectors, and whose bitmap lies between others.
add_test(NAME simulation_v09 COMMAND simulate --v09 --seed 1 --count 300)
add_test(NAME simulation_v09_wide COMMAND simulate --v09 --wide --seed 1 --count 15)
set_tests_properties(simulation_v09 simulation_v09_wide PROPERTIES LABELS simulation TIMEOUT 300)

# Faults and commands just after a state has changed.
add_test(NAME simulation_edges COMMAND simulate --edges --seed 1 --count 200)
add_test(NAME simulation_edges_cluster COMMAND simulate --cluster --edges --seed 1 --count 300)
set_tests_properties(simulation_edges simulation_edges_cluster PROPERTIES LABELS simulation TIMEOUT 300)

# More of them in a row.
add_test(NAME simulation_dense COMMAND simulate --dense --seed 1 --count 200)
add_test(NAME simulation_dense_cluster COMMAND simulate --cluster --dense --seed 1 --count 300)
set_tests_properties(simulation_dense simulation_dense_cluster PROPERTIES LABELS simulation TIMEOUT 300)

# Few kinds of them in each history.
add_test(NAME simulation_swarm COMMAND simulate --swarm --seed 1 --count 500)
add_test(NAME simulation_swarm_cluster COMMAND simulate --cluster --swarm --seed 1 --count 300)
set_tests_properties(simulation_swarm simulation_swarm_cluster PROPERTIES LABELS simulation TIMEOUT 300)

# A Primary that does not wait for a slow peer.
add_test(NAME simulation_congested COMMAND simulate --congested --seed 1 --count 200)
set_tests_properties(simulation_congested PROPERTIES LABELS simulation TIMEOUT 300)

# Without all that only a Lockstep peer does.
add_test(NAME simulation_foreign COMMAND simulate --foreign --seed 1 --count 300)
# A disk lies about one flush.
add_test(NAME simulation_lie COMMAND simulate --story lie --seed 1 --count 100)
set_tests_properties(simulation_foreign simulation_lie PROPERTIES LABELS simulation TIMEOUT 300)

# In the language of DRBD 9.
add_test(NAME simulation_numbered COMMAND simulate --numbered --seed 1 --count 500)
lockstep_seeds(simulation_numbered_swarm 1500 --numbered --swarm)
add_test(NAME simulation_numbered_growing COMMAND simulate --numbered --growing --seed 1 --count 100)
set_tests_properties(simulation_numbered simulation_numbered_swarm simulation_numbered_growing
                     PROPERTIES LABELS simulation TIMEOUT 300)

# Three to five replicas.
lockstep_seeds(simulation_mesh_histories 2000 --mesh)
lockstep_seeds(simulation_mesh_cluster 500 --mesh --cluster)
lockstep_seeds(simulation_partial 500 --partial)
lockstep_seeds(simulation_mesh_partial 350 --mesh --partial)
set_tests_properties(simulation_partial simulation_mesh_partial PROPERTIES LABELS simulation TIMEOUT 300)
lockstep_seeds(simulation_mesh_varied 1000 --mesh --varied)
lockstep_seeds(simulation_mesh_dense 500 --mesh --dense)
lockstep_seeds(simulation_mesh_indirect 400 --mesh --indirect)
lockstep_seeds(simulation_mesh_protocol_changes 300 --mesh --protocols)
lockstep_seeds(simulation_mesh_failing 400 --mesh --pass-on)
lockstep_seeds(simulation_mesh_congested 300 --mesh --congested)
lockstep_seeds(simulation_mesh_recovering 400 --mesh --recovering)
lockstep_seeds(simulation_mesh_forwarding 500 --mesh --primaries)
set_tests_properties(simulation_mesh_recovering simulation_mesh_forwarding simulation_mesh_congested simulation_mesh_failing
                     simulation_mesh_indirect simulation_mesh_protocol_changes
                     PROPERTIES LABELS simulation TIMEOUT 300)
lockstep_seeds(simulation_mixed_histories 1500 --mesh --mixed)
lockstep_seeds(simulation_mixed_varied 400 --mesh --mixed --varied --dense)
set_tests_properties(simulation_mesh_histories simulation_mesh_cluster simulation_mesh_varied simulation_mesh_dense
                     simulation_mixed_histories simulation_mixed_varied
                     PROPERTIES LABELS simulation TIMEOUT 600)

# Every fault of world/faults.cpp in every topology.
lockstep_seeds(simulation_all_faults 1000 --all-faults)
lockstep_seeds(simulation_all_faults_cluster 1000 --all-faults --cluster)
lockstep_seeds(simulation_all_faults_mesh 500 --all-faults --mesh)
lockstep_seeds(simulation_all_faults_mixed 500 --all-faults --mesh --mixed)
lockstep_seeds(simulation_all_faults_mesh_cluster 250 --all-faults --mesh --cluster)
set_tests_properties(simulation_all_faults simulation_all_faults_cluster simulation_all_faults_mesh
                     simulation_all_faults_mixed simulation_all_faults_mesh_cluster
                     PROPERTIES LABELS simulation TIMEOUT 300)

lockstep_seeds(simulation_maintenance 500 --maintenance)
lockstep_seeds(simulation_mesh_maintenance 500 --mesh --maintenance)
set_tests_properties(simulation_maintenance simulation_mesh_maintenance PROPERTIES LABELS simulation TIMEOUT 600)

# Each rule undone in a copy of the code, and found out. It takes the longest, and so begins first.
add_test(NAME simulation_sabotage
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/sabotage.py ${CMAKE_BINARY_DIR})
set_tests_properties(simulation_sabotage PROPERTIES LABELS simulation TIMEOUT 1500 COST 100)

lockstep_label(slow simulation_sabotage simulation_random_1 simulation_resize simulation_resize_faults)

# `./check quick` runs the scenario tests, which are programs of their own, and leaves out the runs by seed.
get_property(all_tests DIRECTORY PROPERTY TESTS)
foreach(name IN LISTS all_tests)
  if(NOT TARGET ${name})
    lockstep_label(seeds ${name})
  else()
    # These programs free and allocate the same memory many times. `simulate` sets up its heap for that itself.
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
                 GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.mmap_threshold=33554432)
  endif()
endforeach()
