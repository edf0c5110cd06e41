# A room is one directory of the house and one target. Its headers are seen by others as
# "kernel/format/superblock.hpp", and only by rooms that name it under DEPENDS: each room has an
# include directory of its own, in which nothing but that room can be found. A forbidden include
# therefore does not compile.

function(lockstep_room_target path out)
  string(REPLACE "/" "_" target ${path})
  set(${out} ${target} PARENT_SCOPE)
endfunction()

function(lockstep_room_include path out)
  set(root ${CMAKE_BINARY_DIR}/rooms/${path})
  get_filename_component(parent ${root}/${path} DIRECTORY)
  file(MAKE_DIRECTORY ${parent})
  file(CREATE_LINK ${CMAKE_SOURCE_DIR}/${path} ${root}/${path} SYMBOLIC)
  set(${out} ${root} PARENT_SCOPE)
endfunction()

function(lockstep_optimisation target)
  if(NOT target MATCHES "${LOCKSTEP_OPTIMISED}")
    target_compile_options(${target} PRIVATE -O0)
  endif()
endfunction()

# How the sources of a room or a program are compiled, other than those of tests.
function(lockstep_room_options target)
  lockstep_optimisation(${target})
  if(LOCKSTEP_FUZZ)
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
  endif()
  if(LOCKSTEP_UNITY)
    # A local name may well be that of something in another source.
    target_compile_options(${target} PRIVATE -Wno-shadow)
    # Its sources are included by their whole paths. With those in __FILE__ no other clone would find
    # them in the compiler's cache.
    target_compile_options(${target} PRIVATE -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE ${LOCKSTEP_UNITY_SOURCES})
  endif()
endfunction()

# lockstep_room(kernel/format SOURCES a.cpp DEPENDS kernel/base LIBRARIES fmt::fmt [PRIVATE ...])
# makes the library target kernel_format. LIBRARIES are what its headers need too, PRIVATE what
# only its sources need.
function(lockstep_room path)
  cmake_parse_arguments(ROOM "" "" "SOURCES;DEPENDS;LIBRARIES;PRIVATE" ${ARGN})
  lockstep_room_target(${path} target)
  lockstep_room_include(${path} include)
  if(ROOM_SOURCES)
    add_library(${target} STATIC ${ROOM_SOURCES})
    set(scope PUBLIC)
    target_link_libraries(${target} PRIVATE ${ROOM_PRIVATE})
    lockstep_room_options(${target})
  else()
    add_library(${target} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${target} ${scope} ${include})
  foreach(dependency IN LISTS ROOM_DEPENDS)
    lockstep_room_target(${dependency} needed)
    target_link_libraries(${target} ${scope} ${needed})
  endforeach()
  target_link_libraries(${target} ${scope} ${ROOM_LIBRARIES})
endfunction()

# lockstep_program(name SOURCES main.cpp DEPENDS kernel/base LIBRARIES ...): the program of this directory.
# No other target sees its headers.
function(lockstep_program name)
  cmake_parse_arguments(PROGRAM "" "" "SOURCES;DEPENDS;LIBRARIES" ${ARGN})
  file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  lockstep_room_include(${path} include)
  add_executable(${name} ${PROGRAM_SOURCES})
  target_include_directories(${name} PRIVATE ${include})
  target_compile_definitions(${name} PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
  foreach(dependency IN LISTS PROGRAM_DEPENDS)
    lockstep_room_target(${dependency} needed)
    target_link_libraries(${name} PRIVATE ${needed})
  endforeach()
  target_link_libraries(${name} PRIVATE fmt::fmt ${PROGRAM_LIBRARIES})
  lockstep_room_options(${name})
endfunction()

# lockstep_test(name SOURCES a.cpp DEPENDS kernel/format LIBRARIES ... LABELS unit)
# makes a CMocka program and registers it with ctest. AS_SHIPPED: it can't run with sanitizers (it
# counts allocations, or locks memory), so builds with sanitizers do without it. LONG: most of its
# time goes into its own code. APART: it can't join a batch (see test_batches.cmake), because it opens
# a namespace of the product, replaces a function, has a main with parameters, or needs a header or a
# library that conflicts with those of its neighbours.
function(lockstep_test name)
  cmake_parse_arguments(TEST "APART;AS_SHIPPED;LONG" "" "SOURCES;DEPENDS;LIBRARIES;LABELS" ${ARGN})
  if(TEST_AS_SHIPPED AND LOCKSTEP_SANITIZE)
    return()
  endif()
  add_executable(${name} ${TEST_SOURCES})
  foreach(dependency IN LISTS TEST_DEPENDS)
    lockstep_room_target(${dependency} needed)
    target_link_libraries(${name} PRIVATE ${needed})
  endforeach()
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_link_libraries(${name} PRIVATE cmocka ${TEST_LIBRARIES})
  if(NOT TEST_LONG)
    # Optimising tests takes longer than running them as they are.
    target_compile_options(${name} PRIVATE -O0 $<$<CONFIG:RelWithDebInfo>:-g0>)
  endif()
  list(LENGTH TEST_SOURCES count)
  if(count EQUAL 1 AND NOT TEST_APART)
    set_property(GLOBAL APPEND PROPERTY LOCKSTEP_BATCHED_TESTS ${name})
  endif()
  add_test(NAME ${name} COMMAND ${name})
  if(NOT TEST_LABELS)
    set(TEST_LABELS unit)
  endif()
  if("unit" IN_LIST TEST_LABELS)
    set_property(GLOBAL APPEND PROPERTY LOCKSTEP_UNIT_TESTS ${name})
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${TEST_LABELS}"
                       ENVIRONMENT "CMOCKA_MESSAGE_OUTPUT=TAP" TIMEOUT 120)
endfunction()

# lockstep_program_test(name COMMAND ... [TIMEOUT seconds] [SERIAL]): a unit test that is a script and
# runs the programs as they ship; SERIAL: what it looks at belongs to the whole machine.
function(lockstep_program_test name)
  cmake_parse_arguments(TEST "SERIAL" "TIMEOUT" "COMMAND" ${ARGN})
  if(LOCKSTEP_SANITIZE)
    return()
  endif()
  if(NOT TEST_TIMEOUT)
    set(TEST_TIMEOUT 120)
  endif()
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${TEST_COMMAND})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT ${TEST_TIMEOUT} RUN_SERIAL ${TEST_SERIAL})
  if(TEST_SERIAL)
    lockstep_label(alone ${name})
  endif()
endfunction()

# lockstep_define_path(target MACRO path): the way from where ctest runs a test to that path of the tree. It is
# the same in every clone, so the compiler's cache knows the test.
function(lockstep_define_path target macro path)
  file(RELATIVE_PATH top ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_SOURCE_DIR})
  cmake_path(APPEND top ${path})
  target_compile_definitions(${target} PRIVATE ${macro}="${top}")
endfunction()

# lockstep_label(label name...): adds a label to those of the tests that this build has. `./check` leaves
# tests with the label `slow` to `./check full`.
function(lockstep_label label)
  foreach(name IN LISTS ARGN)
    if(TEST ${name})
      set_property(TEST ${name} APPEND PROPERTY LABELS ${label})
    endif()
  endforeach()
endfunction()

# The targets of a directory and of those below it whose type matches the expression.
function(lockstep_targets_below directory types out)
  get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
  get_property(below DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
  set(found)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(type MATCHES "${types}")
      list(APPEND found ${target})
    endif()
  endforeach()
  foreach(each IN LISTS below)
    lockstep_targets_below(${each} "${types}" more)
    list(APPEND found ${more})
  endforeach()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# lockstep_fuzz(name SOURCES x.cpp DEPENDS kernel/wire): a libFuzzer target, in the fuzz preset only.
function(lockstep_fuzz name)
  if(NOT LOCKSTEP_FUZZ)
    return()
  endif()
  cmake_parse_arguments(FUZZ "" "" "SOURCES;DEPENDS;LIBRARIES" ${ARGN})
  add_executable(${name} ${FUZZ_SOURCES})
  foreach(dependency IN LISTS FUZZ_DEPENDS)
    lockstep_room_target(${dependency} needed)
    target_link_libraries(${name} PRIVATE ${needed})
  endforeach()
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_link_libraries(${name} PRIVATE ${FUZZ_LIBRARIES})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_property(GLOBAL APPEND PROPERTY LOCKSTEP_FUZZERS ${name})
  # The clock only says how far it gets with this seed. `./check long` draws new ones.
  add_test(NAME ${name} COMMAND ${name} -seed=1 -max_total_time=4 -rss_limit_mb=1024 -verbosity=0)
  set_tests_properties(${name} PROPERTIES LABELS fuzz TIMEOUT 120)
endfunction()
