lockstep_test(rehearsal_record_test SOURCES record_test.cpp DEPENDS daemon/services/rehearsal)
