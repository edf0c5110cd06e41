lockstep_test(daemon_outlook_test SOURCES outlook_test.cpp DEPENDS daemon/outlook)
