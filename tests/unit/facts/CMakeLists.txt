lockstep_test(facts_test SOURCES facts_test.cpp DEPENDS daemon/services/facts daemon/cli/recipe)
