find_package(rapidcheck REQUIRED)
lockstep_test(drbdmeta_dump
  SOURCES dump_test.cpp
  DEPENDS agent/drbdmeta LIBRARIES rapidcheck fmt::fmt)
lockstep_test(drbdmeta_text
  SOURCES text_test.cpp
  DEPENDS agent/drbdmeta)
lockstep_test(drbdmeta_fixtures
  SOURCES fixtures_test.cpp ../format/image.cpp
  DEPENDS kernel/format)
lockstep_test(drbdmeta_program
  SOURCES program_test.cpp
  DEPENDS kernel/base)
file(RELATIVE_PATH drbdmeta ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_BINARY_DIR}/agent/drbdmeta/drbdmeta)
string(JOIN " " drbdmeta ${CMAKE_CROSSCOMPILING_EMULATOR} ${drbdmeta})
foreach(name IN ITEMS drbdmeta_fixtures drbdmeta_program)
  target_compile_definitions(${name} PRIVATE DRBDMETA="${drbdmeta}")
  add_dependencies(${name} drbdmeta)
endforeach()

# Stops the program at its N-th write, as a power failure would.
add_library(drbdmeta_stop_at_write MODULE stop_at_write.cpp)
target_link_libraries(drbdmeta_stop_at_write PRIVATE ${CMAKE_DL_LIBS})
lockstep_program_test(drbdmeta_crash TIMEOUT 300
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash.py
          $<TARGET_FILE:drbdmeta> $<TARGET_FILE:drbdmeta_stop_at_write>)
lockstep_program_test(drbdmeta_convert TIMEOUT 300
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/convert.py
          $<TARGET_FILE:drbdmeta> $<TARGET_FILE:drbdmeta_stop_at_write>
          ${CMAKE_BINARY_DIR}/fixtures/metadata9)

# Unpacks gigabytes of images, mostly zeros.
set_tests_properties(drbdmeta_fixtures PROPERTIES TIMEOUT 300)
# The one file that knows where the fixtures are: in other clones, too.
file(RELATIVE_PATH fixtures ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_SOURCE_DIR}/tests/fixtures)
file(RELATIVE_PATH unpacked ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_BINARY_DIR}/fixtures)
set_source_files_properties(../format/image.cpp PROPERTIES COMPILE_DEFINITIONS
                            "LOCKSTEP_FIXTURES=\"${fixtures}\";\
LOCKSTEP_UNPACKED_FIXTURES=\"${unpacked}\"")
lockstep_label(slow drbdmeta_convert)
