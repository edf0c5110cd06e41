lockstep_test(mistakes_test SOURCES mistakes_test.cpp DEPENDS daemon/cli/lint daemon/handlers)
