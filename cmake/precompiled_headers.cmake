# With LOCKSTEP_PCH the compiler parses the common headers once, and not for each source. A missing include
# then goes unnoticed, but clang-tidy and `./check packages` read the sources without them.

set(LOCKSTEP_COMMON_HEADERS <algorithm> <array> <charconv> <chrono> <deque> <fstream> <functional> <map> <memory>
    <optional> <set> <span> <sstream> <string> <variant> <vector> <fmt/format.h> <fmt/ranges.h> <tl/expected.hpp>)
set(LOCKSTEP_JSON_HEADER ${CMAKE_CURRENT_LIST_DIR}/precompiled_json.hpp)
set(LOCKSTEP_TEMPLATES_HEADER ${CMAKE_CURRENT_LIST_DIR}/precompiled_templates.hpp)
set(LOCKSTEP_CLI_HEADER ${CMAKE_CURRENT_LIST_DIR}/precompiled_cli.hpp)

# Without optimisation, half of the functions in an object would be copies of the same inline functions and templates.
# Clang compiles those of the precompiled header once, into this library, and the sources only call them.
function(lockstep_compile_inline_functions library)
  target_compile_options(${library} PRIVATE "SHELL:-Xclang -fmodules-codegen")
  set_source_files_properties(${CMAKE_BINARY_DIR}/${library}.cpp PROPERTIES COMPILE_OPTIONS
                              "-Xclang;-building-pch-with-obj;-ffunction-sections;-w")
  # The functions that a program does not call may refer to libraries that it does not have.
  target_link_options(${library} INTERFACE LINKER:--gc-sections)
endfunction()

# A precompiled header fits only sources with the same options, so each kind of target has its own.
# A larger one slows each of its sources a little, so costly headers are only in those of the targets that use them.
function(lockstep_precompiled_headers_for target out)
  get_target_property(options ${target} COMPILE_OPTIONS)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  set(name headers)
  set(own_options -fPIC)
  set(own_headers)
  set(own_directories)
  if("-fsanitize=fuzzer-no-link" IN_LIST options)
    string(APPEND name _fuzzed)
    list(APPEND own_options -fsanitize=fuzzer-no-link)
  endif()
  if("-O0" IN_LIST options)
    string(APPEND name _unoptimised)
    list(APPEND own_options -O0)
  endif()
  # GCC instantiates no functions in a precompiled header, and that is most of what these three kinds save.
  string(COMPARE EQUAL ${CMAKE_CXX_COMPILER_ID} Clang is_clang)
  if(is_clang AND "${target};${libraries};" MATCHES "(daemon_resource|daemon_core|simulation_core_host);")
    string(APPEND name _daemon)
    set(own_headers <daemon/resource/local_resources.hpp> <daemon/resource/outbox.hpp> ${LOCKSTEP_JSON_HEADER})
    set(own_directories $<TARGET_PROPERTY:daemon_resource,INTERFACE_INCLUDE_DIRECTORIES>)
  elseif(is_clang AND "-O0" IN_LIST options AND "CLI11::CLI11" IN_LIST libraries)
    string(APPEND name _cli)
    set(own_headers ${LOCKSTEP_JSON_HEADER} ${LOCKSTEP_CLI_HEADER})
  elseif(is_clang AND "-O0" IN_LIST options AND "nlohmann_json::nlohmann_json" IN_LIST libraries)
    string(APPEND name _json)
    set(own_headers ${LOCKSTEP_JSON_HEADER})
  elseif("-O0" IN_LIST options AND "simulation_world" IN_LIST libraries)
    string(APPEND name _simulation)
    set(own_headers <simulation/world/checks.hpp> <simulation/world/mesh_world.hpp> <simulation/world/pair_world.hpp>)
    set(own_directories $<TARGET_PROPERTY:simulation_world,INTERFACE_INCLUDE_DIRECTORIES>)
  endif()
  if(NOT TARGET ${name})
    file(CONFIGURE OUTPUT ${name}.cpp CONTENT "")
    add_library(${name} STATIC ${CMAKE_BINARY_DIR}/${name}.cpp)
    if(is_clang)
      list(PREPEND own_headers ${LOCKSTEP_TEMPLATES_HEADER})
      list(APPEND own_directories $<TARGET_PROPERTY:kernel_base,INTERFACE_INCLUDE_DIRECTORIES>)
    endif()
    if(is_clang AND "-O0" IN_LIST options)
      lockstep_compile_inline_functions(${name})
    endif()
    set_target_properties(${name} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${name} PRIVATE ${own_options} -pthread)
    target_include_directories(${name} PRIVATE ${own_directories})
    target_link_libraries(${name} PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
    target_precompile_headers(${name} PRIVATE ${LOCKSTEP_COMMON_HEADERS} ${own_headers})
  endif()
  set(${out} ${name} PARENT_SCOPE)
endfunction()

function(lockstep_use_precompiled_headers)
  lockstep_targets_below(${CMAKE_SOURCE_DIR} "EXECUTABLE|STATIC_LIBRARY|OBJECT_LIBRARY" targets)
  foreach(target IN LISTS targets)
    # In a precompiled header GCC forgets which warnings the standard library suppresses, and its optimiser
    # then gives false ones.
    get_target_property(options ${target} COMPILE_OPTIONS)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT "-O0" IN_LIST options)
      continue()
    endif()
    lockstep_precompiled_headers_for(${target} headers)
    target_precompile_headers(${target} REUSE_FROM ${headers})
    # lockstep_compile_inline_functions() leaves a part of the target's code in that library.
    set_property(TARGET ${target} APPEND PROPERTY LINK_LIBRARIES ${headers})
    set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES ${headers})
    # Programs get the options of libraries, so that both can use one precompiled header.
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC -pthread)
    target_compile_definitions(${target} PRIVATE $<TARGET_PROPERTY:fmt::fmt,INTERFACE_COMPILE_DEFINITIONS>)
    # Where further options rule the precompiled header out, GCC reads the headers themselves.
    set_target_properties(${target} PROPERTIES PCH_WARN_INVALID OFF)
  endforeach()
endfunction()
