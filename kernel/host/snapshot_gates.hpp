// The gates of the snapshots of one disk. A write passes them from the oldest to the newest, and
// then goes to the disk. So a new gate has only the disk's own writes to wait for.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "kernel/host/undo_gate.hpp"

namespace lockstep::host {

class snapshot_gates {
public:
    snapshot_gates(disk_queue& queue, backing_disk& disk) : queue_(queue), disk_(disk) {}

    void submit(replica::disk_request& request) { submit_after(0, request); }

    // This class fills in `pass` and `is_drained` of the parts.
    void add(undo_gate::parts use, const undo_gate::plan& what);
    // The caller stops the gate. Null if there is none with that id.
    std::unique_ptr<undo_gate> remove(std::uint64_t id);
    // Each snapshot fails for that reason.
    std::vector<std::unique_ptr<undo_gate>> abandon_all(const std::string& why);

private:
    struct entry {
        std::uint64_t id;
        std::unique_ptr<undo_gate> gate;
    };

    void submit_after(std::uint64_t position, replica::disk_request& request) {
        const auto next = gates_.upper_bound(position);
        next == gates_.end() ? queue_.submit(request, disk_) : next->second.gate->submit(request);
    }

    disk_queue& queue_;
    backing_disk& disk_;
    std::map<std::uint64_t, entry> gates_; // by position
    std::uint64_t last_position_ = 0;
};

} // namespace lockstep::host
