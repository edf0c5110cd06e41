# The arbitration of daemon/arbiter as a model, checked by spin. The real code has its histories in
# tests/unit/arbiter.
add_test(NAME model_arbitration COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/arbitration.py)
set_tests_properties(model_arbitration PROPERTIES LABELS model TIMEOUT 900 PROCESSORS 2)

add_test(NAME model_mesh COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mesh.py)
set_tests_properties(model_mesh PROPERTIES LABELS model TIMEOUT 900)
