lockstep_test(domain_test SOURCES domain_test.cpp DEPENDS daemon/services/guests)
