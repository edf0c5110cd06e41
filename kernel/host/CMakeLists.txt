pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)
pkg_check_modules(LIBZSTD REQUIRED IMPORTED_TARGET libzstd)

lockstep_room(kernel/host
  SOURCES backing_disk.cpp block_reader.cpp claims.cpp cpu_latency.cpp discard_server.cpp disk_pieces.cpp event_loop.cpp fault_injection.cpp helper_calls.cpp keeper.cpp keeper_job.cpp keeper_message.cpp keeper_operations.cpp
          keeper_process.cpp open_disk.cpp helper_run.cpp peer_link.cpp link_listener.cpp link_setup.cpp
          link_stream.cpp late_acks.cpp socket_address.cpp log_queue.cpp log_record.cpp log_writer.cpp locked_memory.cpp
          memory_growth.cpp growing_buffers.cpp growing_pools.cpp
          replica_link.cpp replica_ports.cpp send_buffer.cpp link_compression.cpp link_digests.cpp compressed_frames.cpp
          resync_marks.cpp resync_turns.cpp run_note.cpp succession.cpp discard_guarantee.cpp volume_disks.cpp
          epoll_backend.cpp io_job.cpp io_threads.cpp linux_aio.cpp uring_backend.cpp
          snapshot_gates.cpp undo_gate.cpp undo_server.cpp tls_link.cpp tls_loader.cpp tls_stream.cpp mapper_table.cpp worker_thread.cpp
  DEPENDS kernel/base kernel/format kernel/options kernel/replica kernel/state kernel/tls kernel/wire
  LIBRARIES tl::expected
  PRIVATE PkgConfig::LIBURING PkgConfig::LIBZSTD fmt::fmt)
