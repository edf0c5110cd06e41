lockstep_fuzz(control_session_fuzz SOURCES session_fuzz.cpp DEPENDS kernel/control)
lockstep_fuzz(control_message_fuzz SOURCES message_fuzz.cpp DEPENDS kernel/control/protocol)
lockstep_fuzz(lockstepd_request_fuzz SOURCES lockstepd_request_fuzz.cpp DEPENDS agent/daemon_client)
