find_package(CLI11 REQUIRED)

lockstep_program(lockstep-setup
  SOURCES add_command.cpp add_copy.cpp add_plan.cpp add_server.cpp apply_command.cpp apply_engines.cpp apply_here.cpp
          apply_steps.cpp disk_trial.cpp installed_version.cpp lvm_filter.cpp main.cpp new_addresses.cpp node_tasks.cpp
          service_wait.cpp setup_command.cpp system_units.cpp this_host.cpp this_pacemaker.cpp this_setup.cpp
          version_text.cpp
  DEPENDS agent/drbdadm agent/drbdmon daemon/cli/cman daemon/cli/doctor daemon/cli/recipe daemon/cli/setup
          daemon/cli/transfer daemon/cli/versions daemon/cluster/store daemon/handlers daemon/cli/lint daemon/services/facts
  LIBRARIES nlohmann_json::nlohmann_json CLI11::CLI11)
install(TARGETS lockstep-setup RUNTIME DESTINATION lib/lockstep)
