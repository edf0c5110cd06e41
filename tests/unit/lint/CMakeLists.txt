lockstep_test(mistakes_test SOURCES mistakes_test.cpp DEPENDS daemon/lint daemon/handlers)
