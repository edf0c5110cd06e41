lockstep_test(watchdog_test APART SOURCES watchdog_test.cpp DEPENDS daemon/lockstepd/health)
