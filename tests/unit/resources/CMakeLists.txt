lockstep_test(daemon_resource_policy_test SOURCES resource_policy_test.cpp DEPENDS daemon/resource)
lockstep_test(daemon_explain_test SOURCES explain_test.cpp DEPENDS daemon/resource)
lockstep_test(daemon_local_resources SOURCES local_resources_test.cpp DEPENDS daemon/resource
              LIBRARIES simulation_core_host)
lockstep_test(unreachable_primary_test SOURCES unreachable_primary_test.cpp DEPENDS daemon/resource)
lockstep_test(resource_state_test SOURCES resource_state_test.cpp DEPENDS daemon/resource)
lockstep_define_path(resource_state_test STATE_HEADER daemon/resource/resource_state.hpp)
