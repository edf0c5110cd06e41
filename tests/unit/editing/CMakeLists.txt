lockstep_test(editing_test SOURCES editing_test.cpp DEPENDS daemon/cli/editing)
