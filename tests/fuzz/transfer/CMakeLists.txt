lockstep_fuzz(copy_record_fuzz SOURCES copy_record_fuzz.cpp DEPENDS daemon/cli/transfer)
