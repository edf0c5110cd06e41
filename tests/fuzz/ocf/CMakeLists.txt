lockstep_fuzz(ocf_endpoint_fuzz SOURCES endpoint_fuzz.cpp ${CMAKE_SOURCE_DIR}/ocf/connections/tickles.cpp DEPENDS ocf)
