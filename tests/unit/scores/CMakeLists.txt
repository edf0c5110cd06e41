lockstep_test(score_attributes SOURCES attributes_test.cpp DEPENDS daemon/pacemaker/scores)
