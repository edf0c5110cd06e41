include(${CMAKE_SOURCE_DIR}/tests/support/fixtures.cmake)
lockstep_unpack_fixtures(wire logs.tar.xz)

find_library(RAPIDCHECK rapidcheck REQUIRED)

lockstep_test(state_types_test SOURCES types_test.cpp DEPENDS kernel/state
              LIBRARIES ${RAPIDCHECK})
lockstep_test(state_generation_test SOURCES generation_test.cpp DEPENDS kernel/state)
lockstep_test(state_handshake_test SOURCES handshake_test.cpp meetings.cpp DEPENDS kernel/state)
lockstep_test(state_handshake_walk_test LONG SOURCES handshake_walk_test.cpp meetings.cpp
              DEPENDS kernel/state)
lockstep_test(state_numbered_handshake_test LONG SOURCES numbered_handshake_test.cpp
              DEPENDS kernel/state)
lockstep_test(state_lineage_test SOURCES lineage_test.cpp DEPENDS kernel/state)
lockstep_test(state_presentation_test SOURCES presentation_test.cpp DEPENDS kernel/state)
lockstep_test(state_sanitize_test SOURCES sanitize_test.cpp DEPENDS kernel/state)
lockstep_test(state_transition_test SOURCES transition_test.cpp DEPENDS kernel/state)
lockstep_test(state_transition_walk_test SOURCES transition_walk_test.cpp DEPENDS kernel/state)
lockstep_test(state_attach_test SOURCES attach_state_test.cpp DEPENDS kernel/state)
lockstep_test(state_size_agreement_test SOURCES size_agreement_test.cpp DEPENDS kernel/state)
lockstep_test(state_peer_state_test SOURCES peer_state_test.cpp DEPENDS kernel/state)

lockstep_test(state_history_test LONG SOURCES history_test.cpp history_model.cpp history_meeting.cpp
              DEPENDS kernel/state)

lockstep_test(state_transition_table_test SOURCES transition_table_test.cpp DEPENDS kernel/state)
lockstep_define_path(state_transition_table_test LOCKSTEP_TRANSITION_TABLE kernel/state/transition.hpp)

lockstep_test(state_kernel_log_test SOURCES kernel_log_test.cpp kernel_log.cpp
              DEPENDS kernel/state kernel/options)
lockstep_use_fixtures(state_kernel_log_test)
