# In a fresh Debian, made once.
add_test(NAME package
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/package_scenarios.py ${CMAKE_BINARY_DIR}
                 ${LOCKSTEP_KEPT}/debian-root)
set_tests_properties(package PROPERTIES LABELS package TIMEOUT 900)
