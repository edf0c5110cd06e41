# With LOCKSTEP_TEST_BATCHES the tests of a folder are compiled together, so that the compiler reads their headers and
# instantiates their templates once. Each source gets a namespace of its own. Each test remains a program of its own,
# whose main is that of its namespace.
#
# A batch has the rooms and libraries of all its tests, so only the builds without batches check a test's DEPENDS.

set(LOCKSTEP_BATCH_TESTS_MAX 20)
set(LOCKSTEP_BATCH_INCLUDES ${CMAKE_CURRENT_LIST_DIR}/batch_includes.py)
# Tests share a batch only if these properties are equal.
set(LOCKSTEP_BATCH_PROPERTIES BINARY_DIR COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES)

function(lockstep_test_batch batch tests)
  list(GET tests 0 first)
  get_target_property(directory ${first} SOURCE_DIR)
  # tests/clang_tidy.py finds the sources in a file below a folder of this name.
  set(stem ${CMAKE_BINARY_DIR}/Unity/${batch})
  set(text "#include <${stem}.hpp>\n")
  set(sources)
  set(libraries)
  foreach(test IN LISTS tests)
    get_target_property(source ${test} SOURCES)
    get_target_property(needed ${test} LINK_LIBRARIES)
    list(APPEND sources ${directory}/${source})
    list(APPEND libraries ${needed})
    string(APPEND text "namespace of_${test} {\n#include \"${directory}/${source}\"\n}\n"
           "extern \"C\" int main_of_${test}() { return of_${test}::main(); }\n")
  endforeach()
  list(REMOVE_DUPLICATES libraries)
  file(CONFIGURE OUTPUT ${stem}.cpp CONTENT "${text}")
  add_custom_command(OUTPUT ${stem}.hpp DEPENDS ${LOCKSTEP_BATCH_INCLUDES} ${sources} DEPFILE ${stem}.d
                     COMMAND Python3::Interpreter -BS ${LOCKSTEP_BATCH_INCLUDES} ${stem}.hpp ${sources})

  add_library(${batch} OBJECT ${stem}.cpp ${stem}.hpp)
  foreach(property IN ITEMS COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES)
    get_property(value TARGET ${first} PROPERTY ${property})
    set_property(TARGET ${batch} PROPERTY ${property} ${value})
  endforeach()
  # A local name may well be that of something in the headers of another test.
  target_compile_options(${batch} PRIVATE -Wno-shadow)
  target_link_libraries(${batch} PRIVATE ${libraries})
  foreach(test IN LISTS tests)
    set_target_properties(${test} PROPERTIES SOURCES $<TARGET_OBJECTS:${batch}> LINKER_LANGUAGE CXX
                          LINK_LIBRARIES "${libraries}" DISABLE_PRECOMPILE_HEADERS ON)
    target_link_options(${test} PRIVATE LINKER:--defsym=main=main_of_${test})
  endforeach()
endfunction()

function(lockstep_batch_tests)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  get_property(candidates GLOBAL PROPERTY LOCKSTEP_BATCHED_TESTS)
  set(kinds)
  foreach(test IN LISTS candidates)
    set(values)
    foreach(property IN LISTS LOCKSTEP_BATCH_PROPERTIES)
      get_target_property(value ${test} ${property})
      list(APPEND values ${value})
    endforeach()
    string(SHA1 kind "${values}")
    list(APPEND kinds ${kind})
    list(APPEND tests_${kind} ${test})
  endforeach()
  list(REMOVE_DUPLICATES kinds)
  foreach(kind IN LISTS kinds)
    list(LENGTH tests_${kind} count)
    math(EXPR last "${count} - 1")
    foreach(at RANGE 0 ${last} ${LOCKSTEP_BATCH_TESTS_MAX})
      list(SUBLIST tests_${kind} ${at} ${LOCKSTEP_BATCH_TESTS_MAX} tests)
      list(GET tests 0 first)
      if(NOT tests STREQUAL first)
        lockstep_test_batch(batch_from_${first} "${tests}")
      endif()
    endforeach()
  endforeach()
endfunction()
