# A server for the scenario tests below: the front ends with a volume in memory or on a file.
add_executable(device_test_server device_test_server.cpp test_backend.cpp)
target_include_directories(device_test_server PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(device_test_server PRIVATE kernel_device kernel_host kernel_replica
                      kernel_base CLI11::CLI11 fmt::fmt)

# They need root; the second also /dev/fuse and loop devices.
foreach(name IN ITEMS nbd device)
  add_test(NAME ${name}_scenarios
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${name}_scenarios.py
                   $<TARGET_FILE:device_test_server>)
  set_tests_properties(${name}_scenarios PROPERTIES LABELS device TIMEOUT 300 RESOURCE_LOCK loop)
endforeach()
