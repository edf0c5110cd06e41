lockstep_fuzz(cluster_status_fuzz SOURCES cluster_status_fuzz.cpp DEPENDS agent/status)
