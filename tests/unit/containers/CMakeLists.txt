lockstep_test(containers_test SOURCES containers_test.cpp DEPENDS daemon/services/containers LIBRARIES fmt::fmt)
