lockstep_room(daemon/pacemaker/fence_handlers
  SOURCES awaited_fencing.cpp constraint_fencing.cpp disks.cpp judgement.cpp participants.cpp remote_outdate.cpp
          shooting.cpp this_cluster.cpp wishes.cpp
  DEPENDS kernel/base agent/status daemon/pacemaker/cib daemon/base/process
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)

add_executable(lockstep-fence-handler fence_handler.cpp)
target_compile_definitions(lockstep-fence-handler PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstep-fence-handler PRIVATE daemon_pacemaker_fence_handlers agent_daemon_client
                      daemon_handlers daemon_cluster_store fmt::fmt CLI11::CLI11)
install(TARGETS lockstep-fence-handler RUNTIME DESTINATION lib/lockstep)

# The names that handlers {} of configurations have for it.
foreach(name crm-fence-peer.sh crm-fence-peer.9.sh crm-unfence-peer.sh crm-unfence-peer.9.sh
        stonith_admin-fence-peer.sh outdate-peer.sh rhcs_fence tnf-drbd-fence.py)
  install(CODE "
    set(directory \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/drbd\")
    file(MAKE_DIRECTORY \"\${directory}\")
    file(CREATE_LINK ../lockstep/lockstep-fence-handler \"\${directory}/${name}\" SYMBOLIC)")
endforeach()
