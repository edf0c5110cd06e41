lockstep_room(kernel/replica/pair
  SOURCES
    change_notes.cpp command_queue.cpp command_rules.cpp completion.cpp connect_commit.cpp continuity.cpp
    control.cpp disk_rules.cpp fencing.cpp generation_probe.cpp generations.cpp handshake_decide.cpp
    handshake_input.cpp invariants.cpp leased_reads.cpp link_rules.cpp numbered_reports.cpp peer_acks.cpp
    peer_proposals.cpp promotion.cpp read_rules.cpp recovery.cpp resize_commit.cpp resync_control.cpp
    size_changes.cpp state_changes.cpp state_consequences.cpp sync_rules.cpp transactions.cpp
    volume_handshake.cpp write_rules.cpp
  DEPENDS kernel/replica/machinery)
