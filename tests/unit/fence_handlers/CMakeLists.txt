lockstep_test(fence_judgement_test SOURCES judgement_test.cpp DEPENDS daemon/pacemaker/fence_handlers)
lockstep_program_test(fence_handlers
                      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/handlers_test.py
                              $<TARGET_FILE:lockstep-fence-handler>
                      TIMEOUT 300)
lockstep_label(slow fence_handlers)
