lockstep_test(child_process_test SOURCES child_process_test.cpp DEPENDS daemon/base/process)
lockstep_test(background_call_test SOURCES background_call_test.cpp DEPENDS daemon/base/loop)
