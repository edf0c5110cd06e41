lockstep_room(daemon/lockstepd/health
  SOURCES address_leases.cpp carrier_probe.cpp cib_file_watch.cpp crash_loop.cpp directory_probe.cpp echo_probe.cpp engine_probe.cpp
          link_probe.cpp network_probe.cpp network_watch.cpp
          pacemaker_probe.cpp quorum_device_probe.cpp rehearsal_probe.cpp resource_watch.cpp resource_watches.cpp
          scheduling_probe.cpp service_probe.cpp source_probe.cpp takeover_probe.cpp watchdog.cpp
  DEPENDS daemon/fencing kernel/base agent/drbdsetup agent/status daemon/services/facts daemon/base/log daemon/lockstepd/engines daemon/services/steps
          daemon/cluster/corosync daemon/resource daemon/services/rehearsal daemon/supervision
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
