find_package(Python3 REQUIRED COMPONENTS Interpreter)

# ctest reads this first, so that every test finds the package tests/harness.
file(CONFIGURE OUTPUT module_path.cmake CONTENT "set(ENV{PYTHONPATH} \"${CMAKE_CURRENT_SOURCE_DIR}\")\n")
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/module_path.cmake)

# What tests make once and keep, for all clones of the tree (tests/harness/kept.py).
set(LOCKSTEP_KEPT $ENV{HOME}/.cache/lockstep)
if(DEFINED ENV{XDG_CACHE_HOME})
  set(LOCKSTEP_KEPT $ENV{XDG_CACHE_HOME}/lockstep)
endif()

# Tests are hundreds of programs, and no cache knows what was linked before.
find_program(MOLD mold)
if(MOLD AND NOT CMAKE_EXE_LINKER_FLAGS)
  add_link_options(-fuse-ld=mold)
endif()

# lockstep_scenarios(name seconds program.py [ARGUMENT...]): a program of this directory that starts nodes. It gets the
# build's stage (`prepare_stage` of tests/support/prepare.sh) as its first argument. Each such test has its own
# nodes and networks, and waits most of the time, so they run in parallel.
function(lockstep_scenarios name seconds program)
  add_test(NAME ${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${program} ${CMAKE_BINARY_DIR}/stage ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS cluster TIMEOUT ${seconds})
endfunction()

set(LOCKSTEP_WITHOUT_IO_URING python3 -IS ${CMAKE_CURRENT_SOURCE_DIR}/harness/seccomp.py)

# Every subdirectory with a CMakeLists.txt, in this order; below unit/ and fuzz/ one directory a room.
file(GLOB unit_rooms CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/*/CMakeLists.txt)
foreach(list IN LISTS unit_rooms)
  get_filename_component(directory ${list} DIRECTORY)
  add_subdirectory(${directory})
endforeach()
foreach(directory model simulation peers cluster demo released machine interop bench)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/CMakeLists.txt)
    add_subdirectory(${directory})
  endif()
endforeach()

# Only the preset `release` runs these programs for long.
foreach(directory cluster bench)
  lockstep_targets_below(${CMAKE_CURRENT_SOURCE_DIR}/${directory} EXECUTABLE helpers)
  foreach(target IN LISTS helpers)
    lockstep_optimisation(${target})
  endforeach()
endforeach()

# What `./check full` builds with sanitizers.
get_property(unit_tests GLOBAL PROPERTY LOCKSTEP_UNIT_TESTS)
add_custom_target(unit_tests DEPENDS ${unit_tests})

# What `tests/other_debian.sh` builds: all that unit tests are and run.
lockstep_targets_below(${CMAKE_SOURCE_DIR} "EXECUTABLE|MODULE_LIBRARY" programs)
lockstep_targets_below(${CMAKE_CURRENT_SOURCE_DIR}/simulation EXECUTABLE simulations)
list(REMOVE_ITEM programs ${simulations})
add_custom_target(tested_alone DEPENDS ${programs} manual)

# All fuzz targets, and nothing else: `cmake --build build/fuzz --target fuzzers`.
get_property(fuzzers GLOBAL PROPERTY LOCKSTEP_FUZZERS)
if(fuzzers)
  add_custom_target(fuzzers DEPENDS ${fuzzers})
endif()
