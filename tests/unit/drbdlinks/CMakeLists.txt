lockstep_test(drbdlinks_calls SOURCES calls_test.cpp DEPENDS agent/drbdlinks)
lockstep_test(drbdlinks_configuration SOURCES configuration_test.cpp DEPENDS agent/drbdlinks)
lockstep_test(drbdlinks_plan SOURCES plan_test.cpp DEPENDS agent/drbdlinks)

# The program on real trees and mounts, in a mount namespace of its own.
lockstep_program_test(drbdlinks_program
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program.py $<TARGET_FILE:drbdlinks>)

# Stops the program at its N-th change, as a power failure would.
add_library(drbdlinks_stop_at_change MODULE stop_at_change.cpp)
target_link_libraries(drbdlinks_stop_at_change PRIVATE ${CMAKE_DL_LIBS})
lockstep_program_test(drbdlinks_crash
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash.py
          $<TARGET_FILE:drbdlinks> $<TARGET_FILE:drbdlinks_stop_at_change>)
lockstep_program_test(drbdlinks_relocations TIMEOUT 400
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/relocations.py
          $<TARGET_FILE:drbdlinks> $<TARGET_FILE:drbdlinks_stop_at_change>)
lockstep_label(slow drbdlinks_relocations)
