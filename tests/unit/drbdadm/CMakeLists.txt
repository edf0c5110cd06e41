lockstep_test(drbdadm_difference_test SOURCES difference_test.cpp
              DEPENDS agent/drbdadm agent/config)
lockstep_test(drbdadm_parts_test SOURCES parts_test.cpp DEPENDS agent/drbdadm agent/config)
foreach(program program commands options broken_files last_valid)
  lockstep_program_test(drbdadm_${program}_test
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${program}_test.py $<TARGET_FILE:drbdadm>)
endforeach()
lockstep_label(slow drbdadm_options_test)
