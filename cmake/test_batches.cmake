# With LOCKSTEP_TEST_BATCHES the tests of a folder are compiled together, so that the compiler reads their headers and
# instantiates their templates once. Each source gets a namespace of its own. A batch is linked once. Each of its tests
# is a hard link to that program, which runs the main of the test whose name it is called by.
#
# A batch has the rooms and libraries of all its tests, so only the builds without batches check a test's DEPENDS.

set(LOCKSTEP_BATCH_TESTS_MAX 20)
set(LOCKSTEP_BATCH_INCLUDES ${CMAKE_CURRENT_LIST_DIR}/batch_includes.py)
# Tests share a batch only if these properties are equal.
set(LOCKSTEP_BATCH_PROPERTIES BINARY_DIR COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES)

function(lockstep_test_batch batch tests)
  list(GET tests 0 first)
  get_target_property(directory ${first} SOURCE_DIR)
  get_target_property(programs ${first} BINARY_DIR)
  # tests/clang_tidy.py finds the sources in a file below a folder of this name.
  set(stem ${CMAKE_BINARY_DIR}/Unity/${batch})
  set(text "#include <${stem}.hpp>\n#include <cerrno>\n#include <cstdio>\n#include <cstring>\n")
  set(calls)
  set(sources)
  set(libraries)
  foreach(test IN LISTS tests)
    get_target_property(source ${test} SOURCES)
    get_target_property(needed ${test} LINK_LIBRARIES)
    list(APPEND sources ${directory}/${source})
    list(APPEND libraries ${needed})
    string(APPEND text "namespace of_${test} {\n#include \"${directory}/${source}\"\n}\n")
    string(APPEND calls "if (std::strcmp(name, \"${test}\") == 0) return of_${test}::main();\n")
  endforeach()
  string(APPEND text "int main() {\nconst char* name = program_invocation_short_name;\n${calls}"
         "std::fprintf(stderr, \"%s is not the name of a test in ${batch}\\n\", name);\nreturn 2;\n}\n")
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
    if(NOT test STREQUAL first)
      # The shell ignores the linker's command line, which follows as its arguments.
      set_property(TARGET ${test} PROPERTY CXX_LINKER_LAUNCHER sh -c "ln -f '${programs}/${first}' '${programs}/${test}'")
      set_property(TARGET ${test} PROPERTY LINK_DEPENDS ${programs}/${first})
      add_dependencies(${test} ${first})
    endif()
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
