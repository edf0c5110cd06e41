foreach(name IN ITEMS activity_log bitmap buffer_pool interval_set peer_settings rate_marks resync_pace)
  lockstep_test(replica_${name} LONG
    SOURCES ${name}_test.cpp
    DEPENDS kernel/replica
    LIBRARIES rapidcheck)
endforeach()
lockstep_test(replica_digests SOURCES digests_test.cpp DEPENDS kernel/replica kernel/options)

# One mechanism, and its neighbours as the test defines them: see lone_mechanism.hpp.
foreach(mechanism IN ITEMS peer/keepalive peer/read_lease peer/transfer_log)
  get_filename_component(name ${mechanism} NAME)
  lockstep_test(replica_${name} DEPENDS kernel/replica
    SOURCES ${name}_test.cpp ${CMAKE_SOURCE_DIR}/kernel/replica/core/${mechanism}.cpp)
  target_link_options(replica_${name} PRIVATE LINKER:--allow-multiple-definition)
endforeach()
target_sources(replica_read_lease PRIVATE ${CMAKE_SOURCE_DIR}/kernel/replica/pair/leased_reads.cpp)
