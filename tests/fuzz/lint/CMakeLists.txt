lockstep_fuzz(mistakes_fuzz SOURCES mistakes_fuzz.cpp DEPENDS daemon/cli/lint)
