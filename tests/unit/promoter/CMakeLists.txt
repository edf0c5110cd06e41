lockstep_test(promoter_settings_test SOURCES service_settings_test.cpp DEPENDS daemon/services/steps)
lockstep_test(promoter_sequence_test SOURCES step_sequence_test.cpp DEPENDS daemon/services/steps)
lockstep_test(promoter_check_test SOURCES step_check_test.cpp DEPENDS daemon/services/steps)
lockstep_test(address_filter_test APART SOURCES address_filter_test.cpp DEPENDS daemon/services/steps)
lockstep_test(address_source_test SOURCES address_source_test.cpp DEPENDS daemon/services/steps)

# Real mounts, agents and addresses, as the installed daemon has them.
if(NOT LOCKSTEP_SANITIZE)
  add_executable(service_chain_probe service_chain_probe.cpp)
  target_link_libraries(service_chain_probe PRIVATE daemon_services_steps fmt::fmt)
  add_dependencies(service_chain_probe lockstep-unmount)
endif()
lockstep_program_test(promoter_services
                      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/services_test.py
                              $<TARGET_FILE:service_chain_probe> $<TARGET_FILE:lockstep-unmount>)
