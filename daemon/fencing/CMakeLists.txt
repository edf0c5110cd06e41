pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb)

lockstep_room(daemon/fencing
  SOURCES agent.cpp agent_run.cpp cluster_conf.cpp course.cpp device_watch.cpp fencer.cpp
          node_fencing.cpp pacemaker.cpp plan.cpp settings.cpp unfencing.cpp
  DEPENDS kernel/base agent/config daemon/arbiter daemon/base/loop daemon/base/process daemon/config daemon/base/xml
  LIBRARIES PkgConfig::LIBQB tl::expected
  PRIVATE fmt::fmt)

if(LOCKSTEP_CORE)
  return()
endif()

# Pacemaker's header only: the library is looked for when it runs.
pkg_check_modules(STONITH REQUIRED pacemaker-fencing)
add_executable(lockstep-stonith fencing_library.cpp stonith_client.cpp)
target_include_directories(lockstep-stonith PRIVATE ${CMAKE_BINARY_DIR}/rooms/daemon/fencing)
target_include_directories(lockstep-stonith SYSTEM PRIVATE ${STONITH_INCLUDE_DIRS})
target_link_libraries(lockstep-stonith PRIVATE ${CMAKE_DL_LIBS})
install(TARGETS lockstep-stonith RUNTIME DESTINATION lib/lockstep)
