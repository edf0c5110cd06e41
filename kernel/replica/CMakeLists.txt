find_package(OpenSSL REQUIRED COMPONENTS Crypto)
# Only its header is used.
pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8)

lockstep_room(kernel/replica
  SOURCES
    become_mesh.cpp buffer_pool.cpp checkpoints.cpp commands.cpp digests.cpp divergence.cpp helpers.cpp
    interval_set.cpp logical_block.cpp machinery.cpp option_checks.cpp outcome.cpp peer_handle.cpp
    peer_set.cpp resource.cpp resource_context.cpp restart_preparation.cpp resync_order.cpp state_log.cpp status_view.cpp
    suspension.cpp volume_removal.cpp
    access/auto_promote.cpp access/open_tracker.cpp access/use_exchange.cpp
    application/read_path.cpp application/write_admission.cpp application/write_completion.cpp
    application/write_path.cpp application/write_waiting.cpp application/commit_predictor.cpp
    disk/activity_log.cpp disk/attach.cpp disk/bitmap.cpp disk/disks.cpp disk/local_disk.cpp
    disk/local_disk_bitmaps.cpp disk/local_disk_intent.cpp disk/local_disk_log.cpp disk/metadata_move.cpp
    disk/volume_size.cpp disk/write_intent.cpp
    mesh/command_rules.cpp mesh/disk_commands.cpp mesh/disk_rules.cpp mesh/dry_run.cpp mesh/election.cpp
    mesh/engine_restart.cpp mesh/follower.cpp
    mesh/forwarded_io.cpp mesh/forwarding.cpp mesh/second_primary.cpp mesh/indirect_resync.cpp mesh/leader.cpp mesh/link_rules.cpp mesh/links.cpp
    mesh/membership.cpp mesh/mesh.cpp mesh/open_writes.cpp mesh/overdue_reports.cpp mesh/pass_on.cpp mesh/peer_fencing.cpp
    mesh/plane.cpp mesh/primary_path.cpp mesh/pull_ahead.cpp mesh/quorum_lease.cpp mesh/read_rules.cpp
    mesh/reconciliation.cpp mesh/records.cpp mesh/reported_state.cpp mesh/reports.cpp mesh/resize.cpp
    mesh/resyncs.cpp mesh/sizes.cpp mesh/split_brain.cpp mesh/standing.cpp mesh/state_rules.cpp
    mesh/stream.cpp mesh/sync_rules.cpp mesh/verifies.cpp mesh/voters.cpp mesh/write_rules.cpp
    mesh/drbd9/busy_source.cpp mesh/drbd9/comparison.cpp mesh/drbd9/hearing.cpp mesh/drbd9/links.cpp
    mesh/drbd9/meeting.cpp mesh/drbd9/mixed.cpp mesh/drbd9/primary.cpp mesh/drbd9/proposals.cpp
    mesh/drbd9/resyncs.cpp mesh/drbd9/secondary.cpp mesh/drbd9/telling.cpp mesh/drbd9/transactions.cpp
    pair/change_notes.cpp pair/command_queue.cpp pair/command_rules.cpp pair/completion.cpp
    pair/connect_commit.cpp pair/continuity.cpp pair/disk_rules.cpp pair/fencing.cpp pair/generations.cpp
    pair/handshake_decide.cpp pair/handshake_input.cpp pair/leased_reads.cpp pair/link_rules.cpp
    pair/numbered_reports.cpp pair/peer_acks.cpp pair/peer_proposals.cpp pair/plane.cpp pair/promotion.cpp
    pair/read_rules.cpp pair/recovery.cpp pair/resize_commit.cpp pair/resync_control.cpp pair/size_changes.cpp
    pair/state_changes.cpp pair/state_consequences.cpp pair/state_rules.cpp pair/sync_rules.cpp
    pair/transactions.cpp pair/volume_handshake.cpp pair/write_rules.cpp
    peer/bitmap_exchange.cpp peer/congestion.cpp peer/early_requests.cpp peer/generation_probe.cpp
    peer/handshake.cpp peer/keepalive.cpp peer/link.cpp peer/link_security.cpp peer/offer.cpp
    peer/online_verify.cpp peer/packet_queue.cpp peer/peer.cpp peer/peer_epochs.cpp peer/peer_reads.cpp
    peer/peer_requests.cpp peer/peer_settings.cpp peer/peer_writes.cpp peer/peer_writes_given_up.cpp
    peer/rate_marks.cpp peer/read_lease.cpp peer/receiver.cpp peer/resync.cpp peer/resync_gate.cpp peer/resync_pace.cpp
    peer/resync_source.cpp peer/resync_target.cpp peer/resync_throttle.cpp peer/sent_writes.cpp
    peer/sent_writes_answers.cpp peer/transfer_log.cpp peer/two_phase_commit.cpp peer/write_conflicts.cpp
    mesh/invariants.cpp pair/invariants.cpp
    scrub/disk_access.cpp scrub/job.cpp scrub/participants.cpp scrub/scrub.cpp
  DEPENDS kernel/base kernel/options kernel/format kernel/wire kernel/state
  LIBRARIES fmt::fmt
  PRIVATE OpenSSL::Crypto)

get_target_property(replica_sources kernel_replica SOURCES)
file(GLOB_RECURSE replica_headers CONFIGURE_DEPENDS *.hpp)
add_custom_command(OUTPUT layers.checked
  COMMAND ${CMAKE_COMMAND} -P ${CMAKE_SOURCE_DIR}/cmake/replica_layers.cmake
  COMMAND ${CMAKE_COMMAND} -E touch ${CMAKE_CURRENT_BINARY_DIR}/layers.checked
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  DEPENDS ${replica_sources} ${replica_headers} ${CMAKE_SOURCE_DIR}/cmake/replica_layers.cmake)
target_sources(kernel_replica PRIVATE layers.checked)
