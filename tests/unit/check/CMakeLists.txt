lockstep_program_test(check_counts
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run_tests_test.py ${CMAKE_SOURCE_DIR})
lockstep_program_test(check_keeps COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kept_test.py)
lockstep_program_test(check_commands COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/commands_test.py)
lockstep_program_test(check_scenario COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/scenario_test.py ${CMAKE_SOURCE_DIR})
lockstep_program_test(device_history COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/device_history_test.py)
lockstep_label(needs_linters check_counts)
