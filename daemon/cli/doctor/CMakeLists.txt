lockstep_room(daemon/cli/doctor
  SOURCES check_clones.cpp check_fencing.cpp check_files.cpp check_mesh_options.cpp check_names.cpp check_quorum.cpp
          check_times.cpp check_units.cpp check_users.cpp corosync_conf.cpp corosync_refusal.cpp drbd_options.cpp
          check_addresses.cpp check_mounts.cpp report.cpp setup.cpp
  DEPENDS kernel/base kernel/options agent/config agent/status daemon/pacemaker/cib daemon/fencing daemon/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
