// From a front end's request to its completion: cutting it into parts, waiting for what must come
// first, handing it to the peers (peer/sent_writes.hpp) and to our disk, and judging the answers.
//
//     submit -> io queue (frozen, unstable state, no part free: stays there)
//       part of a write: overlap? -> activity log? -> go: DATA to the peer, write to our disk
//       part of a read:  read_path
//     disk done, peer's ack -> complete -> (covered by a barrier ack) -> retire
#pragma once

#include <cstdint>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/request.hpp"

namespace lockstep::replica {

class write_path {
public:
    write_path(resource_context& context, read_path& reads, disk_management& disks)
        : context_(context), read_path_(reads), disks_(disks) {}

    void submit(io_request& request);
    // Reads from any UpToDate disk, in any role and without a lease. It never waits for a state,
    // but ends with EAGAIN.
    void read_directly(volume& target, io_request& request);

    // --- what may let something go on ---
    void log_committed(volume& target);
    // The volume's flags of the same names say when these are due.
    void check_gate(volume& target);
    void retry_overlaps(volume& target);
    void retry_slots(volume& target);
    void retry_remote_log(volume& target);
    void retry_waiting_data(volume& target);
    // Begins what has been submitted, as far as that is possible now.
    void pump(volume& target);
    // The parts are shared by all volumes: whoever found none goes on when one is back.
    void serve_waiting();
    void state_moved(volume& target);
    void thawed();
    // A new generation has been stored: writes that the peer lacks may be completed.
    void gate_moved();

    // --- for the read path, the peers and the error policy ---
    void check_complete(app_request& request);
    void begin_again(app_request& write);
    void hold(app_request& write);
    // It waits to be completed, and nothing waits for it.
    void park(app_request& request);
    // The peer has acknowledged the write, but no flush after it; it is not here any more, nor on a
    // disk of ours that counts. If the peer has crashed since it is nowhere.
    static bool may_be_lost(const app_request& write);
    void finish_local(app_request& request, int error);
    void complete(app_request& request, int error);
    void retire(app_request& request);
    // Both, for a request that nothing else waits for.
    void finish(app_request& request, int error);
    // One of its parts has ended.
    void advance(app_request& write) { write.completed ? retire(write) : check_complete(write); }
    app_request* find(std::uint64_t block_id) const;
    void assign_block_id(app_request& request);
    // Ends everything that waits for the disk of this volume, which is not coming back.
    void disk_given_up(volume& target);
    // Fails what waits in vain: nobody has the data and I/O is not to be suspended.
    void fail_waiting(volume& target, int error);
    void end_waiting(volume& target, int error);
    void end_queued(volume& target, int error);
    void submit_local(app_request& request);
    // Writes and reads of the application that are under way.
    static bool idle(const volume& target);

private:
    bool cut_part(volume& target, io_request& from);
    void start(app_request& request);
    void start_write(app_request& write);
    void enter_log(app_request& write);
    void go(app_request& write);
    void io_part_done(io_request& request, int error);
    void leave_queue(volume& target, int error);

    resource_context& context_;
    read_path& read_path_;
    disk_management& disks_;
    std::uint64_t next_id_ = 0;
    bool part_wanted_ = false; // a volume waits for one
    bool part_is_back_ = false;
    volume_number served_first_ = 0; // the last time
};

} // namespace lockstep::replica
