lockstep_test(cib_configuration_test SOURCES configuration_test.cpp DEPENDS daemon/pacemaker/cib)
lockstep_test(cib_constraint_test SOURCES peer_constraint_test.cpp DEPENDS daemon/pacemaker/cib)
