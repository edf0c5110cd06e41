# lockstepd and lockstep; their own headers are seen by nobody else.
find_package(CLI11 REQUIRED)
pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
set(own ${CMAKE_BINARY_DIR}/rooms/lockstepd/daemon)
file(MAKE_DIRECTORY ${own})
foreach(header blocked_daemon configuration_watch daemon_runner disk_report log missing_handlers node_daemon
        node_supervisor pacemaker_follower random repeat_limit
        resource_table service_manager status)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${header}.hpp ${own}/${header}.hpp SYMBOLIC)
endforeach()
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/node ${own}/node SYMBOLIC)

add_executable(lockstepd blocked_daemon.cpp configuration_watch.cpp daemon_runner.cpp disk_report.cpp lockstepd.cpp log.cpp
               missing_handlers.cpp node_daemon.cpp node_supervisor.cpp pacemaker_follower.cpp random.cpp
               resource_table.cpp service_manager.cpp status.cpp
               node/apply_commands.cpp node/apply_helper.cpp node/move_preview.cpp node/notifier.cpp node/remote_orders.cpp node/task_relay.cpp
               node/settings_warnings.cpp node/shutdown_order.cpp
               node/version_follower.cpp node/arbiter_host.cpp node/corosync_listener.cpp node/engine_listener.cpp node/environment.cpp
               node/fence_peer_calls.cpp node/fencing_service.cpp node/group_link.cpp node/node_configuration.cpp
               node/node_notes.cpp node/pacemaker_refusal.cpp node/pacemaker_wishes.cpp node/pending_requests.cpp
               node/placement_commands.cpp node/record_commands.cpp node/request_router.cpp node/resource_host.cpp)
target_include_directories(lockstepd PRIVATE ${CMAKE_BINARY_DIR}/rooms/lockstepd)
target_compile_definitions(lockstepd PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstepd PRIVATE kernel_base agent_config agent_drbdadm daemon_apply daemon_arbiter daemon_control
                      daemon_handlers daemon_lint
                      daemon_corosync daemon_engines daemon_fencing daemon_placement daemon_promoter daemon_resources daemon_settings
                      daemon_probes daemon_supervision daemon_store fmt::fmt PkgConfig::LIBSYSTEMD
                      nlohmann_json::nlohmann_json CLI11::CLI11)
lockstep_room_options(lockstepd)
# It has a name of its own for what another source calls the same.
set_source_files_properties(missing_handlers.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
install(TARGETS lockstepd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

set(own ${CMAKE_BINARY_DIR}/rooms/lockstep/daemon/lockstep)
file(MAKE_DIRECTORY ${own})
foreach(header add_command add_plan lvm_filter node_tasks apply_command apply_here drain_command handler_commands move_commands setup_command status_view
        add_copy add_server system_units apply_engines apply_steps disk_trial new_addresses service_wait
        this_host this_pacemaker this_setup version_text working_directory)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/lockstep/${header}.hpp ${own}/${header}.hpp SYMBOLIC)
endforeach()
add_executable(lockstep lockstep/drain_command.cpp lockstep/handler_commands.cpp lockstep/main.cpp
               lockstep/move_commands.cpp lockstep/status_view.cpp lockstep/working_directory.cpp)
target_include_directories(lockstep PRIVATE ${CMAKE_BINARY_DIR}/rooms/lockstep)
target_compile_definitions(lockstep PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstep PRIVATE kernel_base agent_daemon_client daemon_handlers agent_status fmt::fmt
                      nlohmann_json::nlohmann_json CLI11::CLI11)
lockstep_room_options(lockstep)
install(TARGETS lockstep RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})

if(LOCKSTEP_CORE)
  return()
endif()
add_executable(lockstep-setup lockstep/setup_command.cpp lockstep/setup_main.cpp lockstep/this_pacemaker.cpp
               lockstep/apply_engines.cpp lockstep/apply_steps.cpp lockstep/disk_trial.cpp lockstep/new_addresses.cpp
               lockstep/service_wait.cpp
               lockstep/this_setup.cpp lockstep/this_host.cpp lockstep/apply_command.cpp lockstep/apply_here.cpp
               lockstep/version_text.cpp lockstep/add_command.cpp lockstep/add_plan.cpp lockstep/node_tasks.cpp
               lockstep/lvm_filter.cpp lockstep/add_copy.cpp lockstep/add_server.cpp lockstep/system_units.cpp)
target_include_directories(lockstep-setup PRIVATE ${CMAKE_BINARY_DIR}/rooms/lockstep
                           ${CMAKE_BINARY_DIR}/rooms/lockstepd)
target_compile_definitions(lockstep-setup PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstep-setup PRIVATE kernel_base kernel_tls agent_config agent_drbdadm daemon_cib
                      agent_drbdmon daemon_cman daemon_doctor daemon_fencing daemon_lint daemon_process daemon_promoter
                      daemon_resources daemon_settings daemon_setup daemon_store daemon_apply daemon_handlers daemon_recipe
                      daemon_facts daemon_mounts daemon_transfer
                      fmt::fmt nlohmann_json::nlohmann_json CLI11::CLI11)
lockstep_room_options(lockstep-setup)
install(TARGETS lockstep-setup RUNTIME DESTINATION lib/lockstep)
