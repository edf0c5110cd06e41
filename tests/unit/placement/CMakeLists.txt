lockstep_test(placement_test SOURCES placement_test.cpp DEPENDS daemon/placement)
lockstep_test(placement_plan_test LONG SOURCES plan_test.cpp DEPENDS daemon/placement)
