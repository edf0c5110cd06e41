lockstep_test(options_test SOURCES options_test.cpp DEPENDS kernel/options)
lockstep_define_path(options_test LOCKSTEP_REPLICAS_PAGE doc/replicas.md)

# No option is accepted in silence.
add_executable(print_option_table print_table.cpp)
target_link_libraries(print_option_table PRIVATE kernel_options)
set_property(GLOBAL APPEND PROPERTY LOCKSTEP_UNIT_TESTS print_option_table)
find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME options_proofs_test
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/proofs_test.py
                   $<TARGET_FILE:print_option_table> ${CMAKE_SOURCE_DIR}/tests
                   ${CMAKE_SOURCE_DIR}/agent/config/words.cpp)
  set_tests_properties(options_proofs_test PROPERTIES LABELS unit)
endif()
