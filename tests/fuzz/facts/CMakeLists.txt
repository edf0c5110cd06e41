lockstep_fuzz(unit_family_fuzz SOURCES unit_family_fuzz.cpp DEPENDS daemon/services/facts)
