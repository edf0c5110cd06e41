find_package(OpenSSL REQUIRED COMPONENTS Crypto)
# Only its header is used.
pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8)

lockstep_room(kernel/replica
  SOURCES buffer_pool.cpp change_notes.cpp command_queue.cpp commands.cpp continuity.cpp digests.cpp
          fencing.cpp generations.cpp helpers.cpp interval_set.cpp logical_block.cpp machinery.cpp
          option_checks.cpp outcome.cpp peer_handle.cpp promotion.cpp resource.cpp
          recovery.cpp resync_order.cpp size_changes.cpp state_changes.cpp state_consequences.cpp
          status_view.cpp volume_removal.cpp
          application/read_path.cpp peer/transfer_log.cpp application/write_admission.cpp
          application/write_completion.cpp application/write_path.cpp
          application/write_waiting.cpp
          disk/activity_log.cpp disk/attach.cpp disk/bitmap.cpp disk/disks.cpp disk/local_disk.cpp
          disk/local_disk_log.cpp
          disk/metadata_move.cpp
          peer/bitmap_exchange.cpp peer/congestion.cpp peer/handshake.cpp
          peer/handshake_decide.cpp peer/keepalive.cpp peer/link.cpp peer/online_verify.cpp
          peer/packet_queue.cpp peer/peer.cpp peer/peer_epochs.cpp peer/peer_reads.cpp
          peer/peer_requests.cpp peer/peer_settings.cpp peer/peer_writes.cpp
          peer/peer_writes_given_up.cpp peer/rate_marks.cpp peer/read_lease.cpp peer/receiver.cpp
          peer/resync.cpp peer/resync_pace.cpp peer/resync_source.cpp peer/resync_target.cpp
          peer/resync_throttle.cpp peer/sent_writes.cpp peer/sent_writes_answers.cpp
          peer/write_conflicts.cpp
          peer/connect_commit.cpp peer/handshake_input.cpp peer/numbered_reports.cpp peer/offer.cpp
          peer/peer_acks.cpp peer/peer_proposals.cpp peer/resize_commit.cpp peer/two_phase_commit.cpp
          peer_set.cpp disk/local_disk_bitmaps.cpp mesh/disk_commands.cpp mesh/election.cpp
          mesh/follower.cpp mesh/leader.cpp mesh/links.cpp mesh/mesh.cpp mesh/open_writes.cpp
          mesh/records.cpp mesh/reports.cpp mesh/resyncs.cpp mesh/sizes.cpp mesh/standing.cpp
          mesh/stream.cpp mesh/verifies.cpp mesh/voters.cpp mesh/peer_fencing.cpp
          mesh/split_brain.cpp
          mixed/comparison.cpp mixed/hearing.cpp mixed/links.cpp mixed/meeting.cpp mixed/mixed.cpp
          mixed/primary.cpp mixed/proposals.cpp mixed/resyncs.cpp mixed/secondary.cpp mixed/telling.cpp
          mixed/transactions.cpp mesh/resize.cpp peer/early_requests.cpp peer/generation_probe.cpp
          mixed/busy_source.cpp suspension.cpp
          mesh/quorum_lease.cpp
          mesh/primary_path.cpp
          mesh/membership.cpp mesh/reconciliation.cpp
          checkpoints.cpp
          scrub/disk_access.cpp scrub/job.cpp scrub/participants.cpp scrub/scrub.cpp
          divergence.cpp
          peer/link_security.cpp
          mesh/engine_restart.cpp
          mesh/pull_ahead.cpp
          mesh/pass_on.cpp
  DEPENDS kernel/base kernel/options kernel/format kernel/wire kernel/state
  LIBRARIES fmt::fmt
  PRIVATE OpenSSL::Crypto)
