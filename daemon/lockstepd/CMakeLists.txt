pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)

lockstep_program(lockstepd
  SOURCES apply_helper.cpp blocked_daemon.cpp configuration_watch.cpp corosync_listener.cpp daemon_runner.cpp
          disk_report.cpp edit_watch.cpp engine_listener.cpp fencing_service.cpp group_link.cpp main.cpp
          missing_handlers.cpp node_configuration.cpp node_daemon.cpp node_probes.cpp notifier.cpp
          pacemaker_follower.cpp pacemaker_wishes.cpp resource_table.cpp service_manager.cpp
          service_runner.cpp shutdown_order.cpp status.cpp
  DEPENDS agent/drbdadm daemon/core daemon/cluster/corosync daemon/cluster/store daemon/fencing daemon/handlers
          daemon/lockstepd/control daemon/lockstepd/engines daemon/lockstepd/health
  LIBRARIES PkgConfig::LIBSYSTEMD nlohmann_json::nlohmann_json CLI11::CLI11)
# It has a name of its own for what another source calls the same.
set_source_files_properties(missing_handlers.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
install(TARGETS lockstepd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
