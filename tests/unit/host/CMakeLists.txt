foreach(test event_loop keeper log helper link_setup link_meeting peer_link disk
             disk_blocks late_acks link_filters memory_growth resync_turns
             fault_injection cpu_latency worker_thread)
  lockstep_test(host_${test}_test SOURCES ${test}_test.cpp DEPENDS kernel/host kernel/base)
endforeach()
lockstep_test(host_link_options_test APART SOURCES link_options_test.cpp DEPENDS kernel/host kernel/base)
lockstep_test(host_old_uring_test APART SOURCES old_uring_test.cpp DEPENDS kernel/host kernel/base)
# The same rules hold for the loop's other backend.
foreach(test event_loop keeper log link_meeting peer_link disk disk_blocks link_filters memory_growth worker_thread)
  add_test(NAME host_${test}_without_io_uring COMMAND ${LOCKSTEP_WITHOUT_IO_URING} $<TARGET_FILE:host_${test}_test>)
  set_tests_properties(host_${test}_without_io_uring PROPERTIES LABELS unit TIMEOUT 120 ENVIRONMENT CMOCKA_MESSAGE_OUTPUT=TAP)
endforeach()
lockstep_test(host_tls_stream_test SOURCES tls_stream_test.cpp DEPENDS kernel/host kernel/tls kernel/base)

lockstep_test(host_recovery_note_test
  SOURCES recovery_note_test.cpp ${CMAKE_SOURCE_DIR}/kernel/engine_recovery.cpp
  DEPENDS kernel/host kernel/base kernel/control/protocol kernel/options kernel/replica kernel/state
  LIBRARIES fmt::fmt)
target_include_directories(host_recovery_note_test PRIVATE ${CMAKE_BINARY_DIR}/rooms/engine)

# The engine as a whole, driven by our own drbdsetup.
lockstep_program_test(engine_test TIMEOUT 300
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/engine_test.py
          $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup> $<TARGET_FILE:drbdmeta>)
lockstep_program_test(engine_options_test TIMEOUT 300
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/engine_options_test.py
          $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup> $<TARGET_FILE:drbdmeta>)
lockstep_program_test(engine_cpu_latency_test TIMEOUT 300 SERIAL
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/engine_cpu_latency_test.py
          $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup> $<TARGET_FILE:drbdmeta>)
