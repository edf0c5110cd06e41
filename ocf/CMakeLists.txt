lockstep_room(ocf
  SOURCES agent.cpp call.cpp configuration.cpp course.cpp meta_data.cpp options.cpp
          promotion_score.cpp program_text.cpp published_score.cpp resource_state.cpp resource_tools.cpp
          trace.cpp validation.cpp
  DEPENDS kernel/base kernel/state kernel/control/protocol agent/config agent/drbdsetup
          agent/drbdadm agent/status agent/daemon_client
  PRIVATE fmt::fmt)
target_compile_definitions(ocf PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")

set(agents lib/ocf/resource.d)
add_executable(lockstep-ocf-drbd main.cpp)
target_link_libraries(lockstep-ocf-drbd PRIVATE ocf fmt::fmt)
set_target_properties(lockstep-ocf-drbd PROPERTIES OUTPUT_NAME drbd)
install(TARGETS lockstep-ocf-drbd RUNTIME DESTINATION ${agents}/lockstep)
install(PROGRAMS service tickle DESTINATION ${agents}/lockstep)

add_executable(lockstep-connections connections/main.cpp connections/notes.cpp connections/tickles.cpp)
target_link_libraries(lockstep-connections PRIVATE ocf fmt::fmt)
add_dependencies(lockstep-ocf-drbd lockstep-connections)
install(TARGETS lockstep-connections RUNTIME DESTINATION lib/lockstep)

# Clusters that were configured for the original find this one under its name; and the original, put in
# place of the link, runs on Lockstep with the file beside it. Where it is already, it stays.
install(CODE "
  set(directory \"\${CMAKE_INSTALL_PREFIX}/${agents}/linbit\")
  set(link \"\$ENV{DESTDIR}\${directory}/drbd\")
  if(NOT EXISTS \"\${link}\" OR IS_SYMLINK \"\${link}\")
    file(INSTALL DESTINATION \"\${directory}\" TYPE FILE
         FILES \"${CMAKE_CURRENT_SOURCE_DIR}/drbd.shellfuncs.sh\")
    file(CREATE_LINK ../lockstep/drbd \"\${link}\" SYMBOLIC)
  endif()")
