lockstep_fuzz(setup_fuzz SOURCES setup_fuzz.cpp DEPENDS daemon/cli/doctor daemon/cli/cman)
