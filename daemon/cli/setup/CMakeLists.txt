lockstep_room(daemon/cli/setup
  SOURCES address_probe.cpp qnetd_host.cpp
          commissioning.cpp disks.cpp interview.cpp network.cpp plan.cpp plan_files.cpp survey.cpp certificates.cpp keys.cpp
  DEPENDS kernel/base kernel/tls agent/config agent/drbdmeta daemon/cli/doctor agent/status daemon/base/process
          daemon/services/steps agent/daemon_client daemon/cli/editing
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
