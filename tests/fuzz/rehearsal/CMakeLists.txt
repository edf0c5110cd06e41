lockstep_fuzz(records_fuzz SOURCES records_fuzz.cpp DEPENDS daemon/services/rehearsal)
