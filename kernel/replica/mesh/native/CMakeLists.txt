lockstep_room(kernel/replica/mesh/native
  SOURCES
    backlog.cpp
    disconnects.cpp disk_state.cpp dry_run.cpp election.cpp follower.cpp forwarders.cpp indirect_resync.cpp
    invalidation.cpp leader.cpp lost_site.cpp overdue_reports.cpp protocol.cpp reconciliation.cpp reports.cpp resize.cpp
    resyncs.cpp shown_state.cpp verifies.cpp voter_sets.cpp
  DEPENDS kernel/replica/mesh/common)
