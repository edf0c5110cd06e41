lockstep_fuzz(kept_file_fuzz SOURCES kept_file_fuzz.cpp DEPENDS daemon/cluster/store)
lockstep_fuzz(node_names_fuzz SOURCES node_names_fuzz.cpp DEPENDS daemon/cluster/store)
