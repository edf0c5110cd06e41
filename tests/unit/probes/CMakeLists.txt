lockstep_test(watchdog_test SOURCES watchdog_test.cpp DEPENDS daemon/lockstepd/health)
