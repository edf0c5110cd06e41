lockstep_test(transfer_test SOURCES transfer_test.cpp DEPENDS daemon/cli/transfer)
lockstep_test(tree_copy_test SOURCES tree_copy_test.cpp DEPENDS daemon/cli/transfer)
