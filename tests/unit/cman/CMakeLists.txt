lockstep_program_test(from_cman TIMEOUT 900
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/conversion_test.py $<TARGET_FILE:lockstep-setup>
          $<TARGET_FILE:lockstep-ocf-drbd> $<TARGET_FILE:drbdlinks>)
lockstep_label(slow from_cman)
