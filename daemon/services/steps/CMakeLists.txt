lockstep_room(daemon/services/steps
  SOURCES address_claims.cpp address_filter.cpp address_guard.cpp address_network.cpp address_source.cpp
          collective_unit.cpp device_sync.cpp egress_hook.cpp
          mount_check.cpp mount_stop.cpp mounted.cpp netlink_request.cpp pacemaker_steps.cpp program_slot.cpp service_chain.cpp step_check.cpp
          step_program.cpp step_runner.cpp step_sequence.cpp unit_watch.cpp
  DEPENDS kernel/base kernel/control/protocol daemon/config daemon/base/loop daemon/base/process daemon/services/mounts
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
