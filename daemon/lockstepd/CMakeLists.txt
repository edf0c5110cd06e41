find_package(CLI11 REQUIRED)
pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)

lockstep_program(lockstepd
  SOURCES apply_commands.cpp apply_helper.cpp arbiter_host.cpp blocked_daemon.cpp configuration_watch.cpp
          corosync_listener.cpp daemon_runner.cpp disk_report.cpp engine_listener.cpp environment.cpp
          fence_peer_calls.cpp fencing_service.cpp group_link.cpp log.cpp main.cpp missing_handlers.cpp
          move_preview.cpp node_configuration.cpp node_daemon.cpp node_notes.cpp node_supervisor.cpp
          notifier.cpp pacemaker_follower.cpp pacemaker_refusal.cpp pacemaker_wishes.cpp pending_requests.cpp
          placement_commands.cpp random.cpp record_commands.cpp remote_orders.cpp request_router.cpp
          resource_host.cpp resource_table.cpp service_manager.cpp settings_warnings.cpp shutdown_order.cpp
          status.cpp task_relay.cpp version_follower.cpp
  DEPENDS agent/drbdadm daemon/cluster/corosync daemon/cluster/store daemon/fencing daemon/handlers daemon/lint
          daemon/lockstepd/control daemon/lockstepd/engines daemon/lockstepd/health
  LIBRARIES PkgConfig::LIBSYSTEMD nlohmann_json::nlohmann_json CLI11::CLI11)
# It has a name of its own for what another source calls the same.
set_source_files_properties(missing_handlers.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
install(TARGETS lockstepd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
