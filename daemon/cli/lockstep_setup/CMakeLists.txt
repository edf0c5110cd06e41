lockstep_program(lockstep-setup
  SOURCES add_command.cpp add_plan.cpp add_plan_text.cpp add_server.cpp apply_command.cpp apply_engines.cpp apply_here.cpp
          apply_links.cpp
          apply_steps.cpp changing_commands.cpp disk_trial.cpp findings.cpp installed_version.cpp lvm_filter.cpp main.cpp
          new_addresses.cpp node_tasks.cpp setup_command.cpp setup_takeover.cpp system_units.cpp this_host.cpp
          this_pacemaker.cpp this_setup.cpp version_check.cpp version_requests.cpp version_text.cpp
          actions/add_copy.cpp actions/added_service.cpp actions/copy_passes.cpp actions/disk_actions.cpp
          actions/file_actions.cpp actions/local_service.cpp actions/node_actions.cpp actions/progress_bar.cpp
          actions/replica_actions.cpp actions/resource_actions.cpp actions/service_files.cpp actions/service_wait.cpp
          actions/device_actions.cpp actions/power_state.cpp
          commands/corosync_steps.cpp commands/device_command.cpp commands/fencing_command.cpp
          commands/change_command.cpp commands/cluster_survey.cpp commands/grow_command.cpp commands/replica_plan.cpp
          commands/replicas_command.cpp commands/report_command.cpp commands/retire_command.cpp
          commands/freeze_command.cpp commands/rehearse_command.cpp commands/shutdown_command.cpp
          joining/admission.cpp joining/certificate_plan.cpp joining/invite_command.cpp joining/join_command.cpp
          joining/setup_invitations.cpp
          transaction/action_table.cpp transaction/cluster_link.cpp transaction/driver.cpp transaction/journal_store.cpp
          transaction/interrupt.cpp transaction/json_fields.cpp transaction/session.cpp transaction/supervisor.cpp
  DEPENDS agent/drbdadm agent/drbdlinks agent/drbdmon agent/freeze daemon/cli/change daemon/cli/cman daemon/cli/doctor daemon/cli/editing
          daemon/cli/invitation daemon/cli/recipe daemon/cli/setup daemon/cli/transfer daemon/cli/versions
          daemon/cluster/store daemon/fencing daemon/handlers daemon/cli/lint daemon/services/facts daemon/services/rehearsal
  LIBRARIES nlohmann_json::nlohmann_json CLI11::CLI11)
install(TARGETS lockstep-setup RUNTIME DESTINATION lib/lockstep)
