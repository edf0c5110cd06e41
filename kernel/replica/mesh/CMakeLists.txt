lockstep_room(kernel/replica/mesh
  SOURCES
    command_rules.cpp disk_commands.cpp disk_rules.cpp drbd9/busy_source.cpp drbd9/comparison.cpp
    drbd9/hearing.cpp drbd9/links.cpp drbd9/meeting.cpp drbd9/mixed.cpp drbd9/primary.cpp drbd9/proposals.cpp
    drbd9/resyncs.cpp drbd9/secondary.cpp drbd9/telling.cpp drbd9/transactions.cpp dry_run.cpp election.cpp
    engine_restart.cpp follower.cpp forwarded_io.cpp forwarding.cpp indirect_resync.cpp invariants.cpp
    leader.cpp link_rules.cpp links.cpp membership.cpp mesh.cpp open_writes.cpp overdue_reports.cpp
    pass_on.cpp peer_fencing.cpp primary_path.cpp pull_ahead.cpp quorum_lease.cpp read_rules.cpp
    reconciliation.cpp records.cpp reported_state.cpp reports.cpp resize.cpp resyncs.cpp second_primary.cpp
    sizes.cpp split_brain.cpp standing.cpp state_rules.cpp stream.cpp sync_rules.cpp verifies.cpp voters.cpp
    write_rules.cpp
  DEPENDS kernel/replica/machinery)
