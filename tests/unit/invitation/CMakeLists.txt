lockstep_test(invitation_test SOURCES invitation_test.cpp DEPENDS daemon/cli/invitation)
