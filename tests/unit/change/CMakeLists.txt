lockstep_test(transaction_test SOURCES transaction_test.cpp DEPENDS daemon/cli/change)
