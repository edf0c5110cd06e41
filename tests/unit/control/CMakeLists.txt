find_package(rapidcheck REQUIRED)

lockstep_test(control_protocol_test SOURCES protocol_test.cpp DEPENDS kernel/control/protocol)
lockstep_test(control_line_buffer_test SOURCES line_buffer_test.cpp
  DEPENDS kernel/control/protocol LIBRARIES rapidcheck)
lockstep_test(control_runtime_directory_test SOURCES runtime_directory_test.cpp
  DEPENDS kernel/control/protocol)
lockstep_test(control_server_test SOURCES server_test.cpp DEPENDS kernel/control)
lockstep_test(control_event_stream_test SOURCES event_stream_test.cpp DEPENDS kernel/control)
lockstep_test(control_socket_test SOURCES socket_test.cpp DEPENDS kernel/control kernel/host)
