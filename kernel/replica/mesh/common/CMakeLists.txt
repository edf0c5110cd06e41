lockstep_room(kernel/replica/mesh/common
  SOURCES
    connections.cpp disk_commands.cpp engine_restart.cpp fencing.cpp forwarded_io.cpp forwarding.cpp
    invariants.cpp open_writes.cpp options.cpp pass_on.cpp primary_path.cpp pull_ahead.cpp quorum.cpp
    quorum_lease.cpp records.cpp resync_steps.cpp role.cpp role_changes.cpp service.cpp sizes.cpp
    split_brain.cpp transitions.cpp verifies.cpp write_stream.cpp
  DEPENDS kernel/replica/machinery)
