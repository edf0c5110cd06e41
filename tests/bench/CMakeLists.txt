# That the bench does not rot: tiny sizes, no goal of speed held. The engines run from the build's
# stage: `prepare_stage` of tests/support/prepare.sh.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME bench_smoke
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/smoke_test.py
                 ${CMAKE_BINARY_DIR}/stage)
set_tests_properties(bench_smoke PROPERTIES LABELS bench TIMEOUT 1800 RUN_SERIAL TRUE)

pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)
find_package(OpenSSL REQUIRED)
add_executable(bare_mirror bare_mirror/main.cpp bare_mirror/mirror.cpp bare_mirror/nbd.cpp
                           bare_mirror/link.cpp bare_mirror/loop.cpp bare_mirror/ublk.cpp)
target_link_libraries(bare_mirror PRIVATE kernel_base kernel_device OpenSSL::SSL PkgConfig::LIBURING)

add_executable(delay_line delay_line.cpp)
target_link_libraries(delay_line PRIVATE kernel_base)
