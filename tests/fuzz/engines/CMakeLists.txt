lockstep_fuzz(event_lines_fuzz SOURCES event_lines_fuzz.cpp DEPENDS daemon/lockstepd/engines)
