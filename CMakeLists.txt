cmake_minimum_required(VERSION 3.25)
project(lockstep VERSION 0.5.0 LANGUAGES C CXX
        DESCRIPTION "Replicated block device with automatic failover, compatible with DRBD 8.4")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

set(LOCKSTEP_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")
set(LOCKSTEP_OPTIMISED "." CACHE STRING "A regular expression for the targets to optimise; the others get -O0")
set(LOCKSTEP_UNITY_SOURCES 12 CACHE STRING "How many sources LOCKSTEP_UNITY compiles together at most")
option(LOCKSTEP_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(LOCKSTEP_UNITY "Compile the sources of a room together: faster, but hides missing includes" OFF)
option(LOCKSTEP_LTO "Optimise the engine at link time, for a lower write latency (needs GCC)" OFF)
option(LOCKSTEP_CORE "Build only what replicates and fails over: `demo` shows it on a fresh machine" OFF)
option(LOCKSTEP_PCH "Precompile the common headers: faster, but hides missing includes" OFF)
option(LOCKSTEP_TEST_BATCHES "Compile the tests of a folder together: faster, but hides missing includes" OFF)
option(LOCKSTEP_TESTS "Build the tests" ON)

find_program(CCACHE ccache)
if(CCACHE AND NOT LOCKSTEP_PCH)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
elseif(CCACHE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # ccache needs this permission for precompiled headers.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
elseif(CCACHE)
  # Clang's precompiled headers contain absolute paths, so another clone must not find them in the cache.
  # Without the depend mode, each miss runs the preprocessor over the headers that are precompiled.
  # Without the inode cache, each call computes the hash of a precompiled header of many megabytes.
  set(CMAKE_CXX_COMPILER_LAUNCHER
      env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_BASEDIR= CCACHE_DEPEND=1 CCACHE_INODECACHE=1 ${CCACHE})
  add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
  # Clang needs a twentieth less time with this allocator. No program is linked with it.
  find_library(LOCKSTEP_COMPILER_MALLOC libjemalloc.so.2)
  if(LOCKSTEP_COMPILER_MALLOC)
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER 1 LD_PRELOAD=${LOCKSTEP_COMPILER_MALLOC} MALLOC_CONF=thp:always,dirty_decay_ms:-1)
  endif()
endif()

add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual)
if(LOCKSTEP_SANITIZE)
  add_compile_options(-fsanitize=${LOCKSTEP_SANITIZE} -fno-sanitize-recover=all
                      -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${LOCKSTEP_SANITIZE})
  # With sanitizers GCC 12 takes parts of std::regex and std::function for uninitialised.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()

if(LOCKSTEP_LTO)
  # All other programs link the ordinary code of the same objects, which is much quicker.
  add_link_options($<IF:$<STREQUAL:$<TARGET_PROPERTY:NAME>,lockstep-engine>,-flto=auto,-fno-lto>)
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(rooms)

find_package(PkgConfig REQUIRED)
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)
find_package(tl-expected REQUIRED)
find_package(nlohmann_json REQUIRED)

# Order is the order of dependencies: a room may use only rooms above it, and only those that it
# names (see cmake/rooms.cmake).
set(LOCKSTEP_ROOMS
    kernel/base kernel/options kernel/tls
    kernel/format kernel/wire kernel/state
    kernel/replica
    kernel/host kernel/device kernel/control
    kernel
    agent/config agent/status agent/daemon_client agent/drbdmeta agent/freeze agent/drbdsetup agent/drbdadm agent/drbdlinks
    agent/drbdmon agent/monitoring agent/scrub agent/snapshot agent/divergence
    daemon/base/loop daemon/base/process daemon/base/log daemon/base/xml
    daemon/arbiter daemon/config daemon/placement daemon/cluster/corosync daemon/cluster/store
    daemon/services/mounts daemon/services/steps daemon/services/facts daemon/services/address
    daemon/services/rehearsal daemon/services/containers daemon/services/guests
    daemon/fencing daemon/handlers
    daemon/pacemaker/cib daemon/pacemaker/fence_handlers daemon/pacemaker/scores daemon/pacemaker/forecast
    daemon/supervision daemon/resource daemon/core
    daemon/lockstepd/control daemon/lockstepd/engines daemon/lockstepd/health daemon/lockstepd
    daemon/cli/lockstep daemon/cli/cman daemon/cli/doctor daemon/cli/lint daemon/cli/editing daemon/cli/setup
    daemon/cli/recipe daemon/cli/transfer daemon/cli/versions daemon/cli/change daemon/cli/invitation
    daemon/cli/rehearse daemon/cli/disaster_recovery daemon/cli/lockstep_setup
    ocf conf doc/man)
if(LOCKSTEP_CORE)
  list(REMOVE_ITEM LOCKSTEP_ROOMS agent/drbdmon agent/monitoring agent/scrub agent/snapshot agent/divergence ocf doc/man)
  list(FILTER LOCKSTEP_ROOMS EXCLUDE REGEX "^daemon/(pacemaker/|cli/|services/(containers|guests))")
  list(APPEND LOCKSTEP_ROOMS daemon/cli/lockstep)
endif()
file(REMOVE ${CMAKE_BINARY_DIR}/daemon/lockstepd) # in a build of 0.3.0 that is the program, not a folder
foreach(room IN LISTS LOCKSTEP_ROOMS)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${room}/CMakeLists.txt)
    block()
      # Only the engine handles I/O requests. The other programs compile in three quarters of the time.
      if(NOT room MATCHES "^kernel")
        string(REPLACE -O2 -O1 CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
      endif()
      add_subdirectory(${room})
    endblock()
  endif()
endforeach()

# The small programs do not use lockstep_room_options, but those that include CLI11 take long to optimise.
lockstep_targets_below(${CMAKE_SOURCE_DIR} EXECUTABLE shipped)
foreach(target IN LISTS shipped)
  lockstep_optimisation(${target})
endforeach()

# All that is installed, and nothing else.
add_custom_target(programs DEPENDS lockstep-engine lockstep-notify lockstep-scope drbdadm drbdlinks drbdmeta
                  drbdsetup lockstepd lockstep lockstep-address lockstep-facts lockstep-unmount)
if(NOT LOCKSTEP_CORE)
  add_dependencies(programs lockstep-fence-handler lockstep-promotion-scores lockstep-stonith lockstep-ocf-drbd
                   lockstep-forecast lockstep-exporter check_drbd drbdmon lockstep-setup lockstep-scrub lockstep-divergence
                   lockstep-snapshot lockstep-rehearse lockstep-takeover lockstep-compose lockstep-guest manual)
endif()

if(LOCKSTEP_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()

if(LOCKSTEP_TEST_BATCHES)
  include(test_batches)
  lockstep_batch_tests()
endif()

if(LOCKSTEP_PCH)
  include(precompiled_headers)
  lockstep_use_precompiled_headers()
endif()

install(FILES COPYING README.md ChangeLog DESTINATION ${CMAKE_INSTALL_DOCDIR})
# Beside README as in the tree: its links lead there.
install(DIRECTORY doc DESTINATION ${CMAKE_INSTALL_DOCDIR} FILES_MATCHING PATTERN "*.md" PATTERN "*.png"
        PATTERN man EXCLUDE)
