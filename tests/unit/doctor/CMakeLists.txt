lockstep_test(corosync_conf_test SOURCES corosync_conf_test.cpp DEPENDS daemon/cli/doctor daemon/pacemaker/cib)
lockstep_test(corosync_refusal_test SOURCES corosync_refusal_test.cpp DEPENDS daemon/cli/doctor)
foreach(subject doctor examples)
  lockstep_program_test(${subject} TIMEOUT 900
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py ${CMAKE_SOURCE_DIR}/conf
            $<TARGET_FILE:lockstep-setup> $<TARGET_FILE:lockstep-ocf-drbd>
            $<TARGET_FILE:drbdlinks>)
endforeach()
lockstep_label(slow examples)
