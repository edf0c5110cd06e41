lockstep_test(apply_test SOURCES apply_test.cpp DEPENDS daemon/cli/versions)
