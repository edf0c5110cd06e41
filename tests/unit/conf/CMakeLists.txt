lockstep_program_test(systemd_units COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/units_test.py
                      ${CMAKE_SOURCE_DIR}/conf)
lockstep_program_test(lockstep_completion COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/completion_test.py
                      ${CMAKE_SOURCE_DIR}/conf $<TARGET_FILE:lockstep> $<TARGET_FILE:drbdadm>)
lockstep_program_test(lockstep_usage COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/usage_test.py
                      $<TARGET_FILE:lockstep> $<TARGET_FILE:lockstep-setup>)
lockstep_program_test(udev_rules COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/udev_test.py
                      ${CMAKE_SOURCE_DIR}/conf/udev)
