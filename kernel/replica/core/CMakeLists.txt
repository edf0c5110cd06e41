find_package(OpenSSL REQUIRED COMPONENTS Crypto)
# Only its header is used.
pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8)

lockstep_room(kernel/replica/core
  SOURCES
    application/read_path.cpp application/write_admission.cpp application/write_back.cpp
    application/write_completion.cpp application/write_path.cpp application/write_waiting.cpp
    disk/activity_log.cpp disk/attach.cpp disk/bitmap.cpp disk/disks.cpp disk/local_disk.cpp
    disk/local_disk_bitmaps.cpp disk/local_disk_checkpoints.cpp
    disk/local_disk_intent.cpp disk/local_disk_log.cpp disk/logical_block.cpp
    disk/metadata_move.cpp disk/rollback_point.cpp disk/volume_size.cpp disk/write_intent.cpp helpers.cpp integrity/block_hashes.cpp
    integrity/awaited_discards.cpp integrity/checkpoints.cpp integrity/digests.cpp integrity/divergence.cpp
    peer/bitmap_exchange.cpp peer/congestion.cpp peer/crash_marks.cpp peer/held_log.cpp peer/lag.cpp peer/remote_log.cpp
    peer/copy_notices.cpp
    peer/early_requests.cpp peer/handshake.cpp peer/keepalive.cpp peer/link.cpp peer/link_security.cpp
    peer/offer.cpp peer/online_verify.cpp peer/packet_queue.cpp peer/peer.cpp peer/peer_epochs.cpp
    peer/peer_reads.cpp peer/peer_requests.cpp peer/peer_settings.cpp peer/peer_writes.cpp
    peer/rate_marks.cpp peer/read_lease.cpp peer/receiver.cpp peer/resync.cpp
    peer/resync_gate.cpp peer/resync_pace.cpp peer/resync_source.cpp peer/resync_target.cpp
    peer/sent_writes.cpp peer/transfer_log.cpp
    peer/two_phase_commit.cpp peer/write_conflicts.cpp resource_context.cpp scrub/disk_access.cpp
    scrub/job.cpp scrub/participants.cpp scrub/scrub.cpp
  DEPENDS kernel/format kernel/wire kernel/replica/api
  LIBRARIES fmt::fmt
  PRIVATE OpenSSL::Crypto)
