lockstep_test(transfer_test SOURCES transfer_test.cpp DEPENDS daemon/cli/transfer)
