lockstep_test(event_lines_test SOURCES event_lines_test.cpp DEPENDS agent/status LIBRARIES fmt::fmt)
lockstep_test(health_test SOURCES health_test.cpp DEPENDS agent/status)
lockstep_test(verdict_test SOURCES verdict_test.cpp DEPENDS agent/status)
