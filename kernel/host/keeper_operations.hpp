// The keeper's operations for the host itself.
//
//   open-disk PATH read-only|read-write exclusive|shared files|devices
//       -> descriptor; values: size in bytes, logical block in bytes, "discard" or "", device
//       number, disk_facts's discard_unit and discard_offset, "zeroes-may-change" or ""
//   discard-server PATH, with the disk's descriptor and a socket: until the engine's end is closed
//   undo-server PATH ID DEVICE-BYTES BLOCKS-MAX CHANGED-BLOCKS, with the disk's descriptor, a
//   socket
//       (undo_protocol.hpp) and a file of the changed block_ranges
//   close-disk, with its descriptor and the engine's end of such a socket, if there is one: the
//       job's are the last ones
//   nothing -> values "0", ""
//   run-helper PROGRAM NAME TARGET [NAME=VALUE...]
//       -> values: exit status as DRBD counts it (0 if killed by a signal, or not startable),
//          then "", or why there was none: "signal N", "cannot start ..." (see helper_run.cpp)
//   read-tls-files -> descriptor of tls::encode_files(); on failure the values: place, remedy
//   outlive-shutdown: see below, for the keeper
#pragma once

#include <span>

#include "kernel/host/keeper_job.hpp"

namespace lockstep::host {

std::span<const keeper_operation> host_operations();

// At the very end of a shutdown systemd kills whatever still runs, and only then unmounts what
// nobody could unmount before. It spares the processes of root whose name begins with "@": who
// serves the disk of such a file system is one.
void outlive_shutdown();

void open_disk_operation(keeper_job& job);
void close_disk_operation(keeper_job& job);
void discard_server_operation(keeper_job& job);
void undo_server_operation(keeper_job& job);
void rollback_server_operation(keeper_job& job);
void run_helper_operation(keeper_job& job);
void read_tls_files_operation(keeper_job& job);

} // namespace lockstep::host
