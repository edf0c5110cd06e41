# Files that people have, where somebody has put some beside the tree.
if(NOT LOCKSTEP_SANITIZE)
  get_filename_component(samples ${CMAKE_SOURCE_DIR}/../shared/samples/crm ABSOLUTE)
  add_test(NAME peers_pacemaker_files
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/pacemaker_files.py
                   $<TARGET_FILE:lockstep-ocf-drbd> $<TARGET_FILE:lockstep-setup>
                   ${samples})
  set_tests_properties(peers_pacemaker_files PROPERTIES LABELS peers TIMEOUT 600)
endif()
