# drbdsetup and real engines: numbers, refusals, bounds and events as an administrator sees them.
foreach(subject bounds coarse_bitmaps counters events faults refusals show)
  lockstep_program_test(setup_${subject} TIMEOUT 300
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py
            $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup>
            $<TARGET_FILE:drbdmeta> $<TARGET_FILE:drbdadm>)
endforeach()
lockstep_label(slow setup_bounds)
