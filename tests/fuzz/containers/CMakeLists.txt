lockstep_fuzz(inspection_fuzz SOURCES inspection_fuzz.cpp DEPENDS daemon/services/containers)
lockstep_fuzz(domain_fuzz SOURCES domain_fuzz.cpp DEPENDS daemon/services/guests)
