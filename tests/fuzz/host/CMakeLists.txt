foreach(name IN ITEMS compressed_frames keeper_message socket_address)
  lockstep_fuzz(host_${name}_fuzz SOURCES ${name}_fuzz.cpp DEPENDS kernel/host)
endforeach()
lockstep_fuzz(host_tls_files_fuzz SOURCES tls_files_fuzz.cpp DEPENDS kernel/tls)
