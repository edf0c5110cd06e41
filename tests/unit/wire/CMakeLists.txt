include(${CMAKE_SOURCE_DIR}/tests/support/fixtures.cmake)
lockstep_unpack_fixtures(wire captures.tar.xz)

lockstep_test(wire_capture_test
  SOURCES capture_test.cpp ../../support/drbd_capture.cpp ../../support/tcp_capture.cpp
  DEPENDS kernel/wire LIBRARIES fmt::fmt)
lockstep_use_fixtures(wire_capture_test)

lockstep_test(wire_run_length_test APART SOURCES run_length_test.cpp
  DEPENDS kernel/wire LIBRARIES fmt::fmt rapidcheck)
lockstep_test(wire_stream_test APART SOURCES stream_test.cpp DEPENDS kernel/wire LIBRARIES rapidcheck)
lockstep_test(wire_packet_test APART SOURCES packet_test.cpp DEPENDS kernel/wire LIBRARIES fmt::fmt)
lockstep_test(wire_rejection_test APART SOURCES rejection_test.cpp DEPENDS kernel/wire LIBRARIES fmt::fmt)
lockstep_test(wire_allocation_test AS_SHIPPED
  SOURCES allocation_test.cpp ../../support/allocation_count.cpp DEPENDS kernel/wire)
