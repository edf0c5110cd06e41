lockstep_room(daemon/promoter
  SOURCES collective_unit.cpp mounted.cpp pacemaker_steps.cpp program_slot.cpp service_chain.cpp service_settings.cpp step_program.cpp
          step_runner.cpp step_sequence.cpp address_guard.cpp unit_watch.cpp mount_stop.cpp device_sync.cpp
          address_claims.cpp address_network.cpp mount_check.cpp step_check.cpp
  DEPENDS kernel/base kernel/control/protocol daemon/settings daemon/loop daemon/process daemon/mounts
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
