# Nodes that lack io_uring, dpkg and crmsh.
lockstep_scenarios(platform_lockstepd 1200 platform_scenarios.py lockstepd)
lockstep_scenarios(platform_pacemaker 1200 platform_scenarios.py pacemaker)
foreach(test IN ITEMS pair/pair pair/kills pair/recovery pair/block_size pair/bad_peer mesh/mesh mesh/quorum
                      replication/hung_disk:2 replication/tls:3 standby/snapshot:2)
  string(REPLACE ":" "_scenarios.py;" words ${test})
  string(REGEX REPLACE "^[a-z_/]+$" "\\0_scenarios.py" words "${words}")
  string(REGEX REPLACE "^.*/|:.*$" "" name ${test})
  list(POP_FRONT words program)
  add_test(NAME ${name}_without_io_uring
           COMMAND ${LOCKSTEP_WITHOUT_IO_URING} python3 -B ${CMAKE_SOURCE_DIR}/tests/cluster/${program}
                   ${CMAKE_BINARY_DIR}/stage ${words})
  set_tests_properties(${name}_without_io_uring PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()
