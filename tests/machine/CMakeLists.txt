# Whole Debian machines, with Lockstep from its package; their image is made once. A pair keeps about one processor busy.
add_test(NAME machine
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/machine_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine PROPERTIES LABELS machine TIMEOUT 1800 COST 400)
add_test(NAME machine_ublk
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/ublk_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_ublk PROPERTIES LABELS machine TIMEOUT 1800 COST 300)
add_test(NAME machine_storage
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/storage_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_storage PROPERTIES LABELS machine TIMEOUT 1800 COST 300)
add_test(NAME machine_host
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/host_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_host PROPERTIES LABELS machine TIMEOUT 2400 COST 300)
# These servers or their clients are part of the kernel. The other recipes are in tests/cluster/services.
foreach(story IN ITEMS nfs iscsi samba nfs_pacemaker)
  string(REPLACE "_" ";" words ${story})
  add_test(NAME services_${story}
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/service_scenarios.py ${CMAKE_BINARY_DIR}
                   ${LOCKSTEP_KEPT}/machine-images ${words})
  set_tests_properties(services_${story} PROPERTIES LABELS services TIMEOUT 3600 PROCESSORS 2)
endforeach()
add_test(NAME services_nfs_debian13
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/service_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images nfs)
set_tests_properties(services_nfs_debian13 PROPERTIES LABELS services TIMEOUT 3600 PROCESSORS 2
                     ENVIRONMENT LOCKSTEP_GUESTS=trixie)
# With the newest kernel that Debian offers for a release. One of the two machines does most of the work.
foreach(story IN ITEMS stress ublk)
  add_test(NAME services_${story}_newest_kernel
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${story}_scenarios.py ${CMAKE_BINARY_DIR}
                   ${LOCKSTEP_KEPT}/machine-images)
  set_tests_properties(services_${story}_newest_kernel PROPERTIES LABELS services TIMEOUT 3600
                       COST 300 ENVIRONMENT LOCKSTEP_GUESTS=trixie-backports)
endforeach()
add_test(NAME services_stress_without_io_uring
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/stress_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images epoll)
set_tests_properties(services_stress_without_io_uring PROPERTIES LABELS services TIMEOUT 3600
                     COST 300 ENVIRONMENT LOCKSTEP_GUESTS=trixie-backports)
# By `./check machines` only.
add_test(NAME machine_three
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/three_machines_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_three PROPERTIES LABELS more_machines TIMEOUT 1800 COST 300 PROCESSORS 2)
add_test(NAME machine_supervised
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/supervised_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_supervised PROPERTIES LABELS more_machines TIMEOUT 1800 COST 300)
add_test(NAME machine_replacement
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/replacement_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_replacement PROPERTIES LABELS more_machines TIMEOUT 3000 COST 300)
add_test(NAME machine_sbd
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/sbd_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/machine-images)
set_tests_properties(machine_sbd PROPERTIES LABELS more_machines TIMEOUT 3000 COST 300)
