lockstep_fuzz(apply_version_fuzz SOURCES version_fuzz.cpp DEPENDS daemon/config)
