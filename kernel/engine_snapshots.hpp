// The snapshots of this node's replica. Each has an undo file for every volume, and all of them
// begin in one pass of the loop, so they show one moment.
//
// The client holds the claim format::snapshot_claim() for as long as it reads. A snapshot therefore
// ends soon after its last reader, however that one has ended.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "kernel/control/target.hpp"
#include "kernel/host/log_queue.hpp"
#include "kernel/host/volume_disks.hpp"

namespace lockstep::engine {

class snapshots {
public:
    using on_reply = control::target::on_reply;

    snapshots(host::event_loop& loop, host::volume_disks& disks, host::claims& claims,
              host::log_queue& log);
    ~snapshots() { loop_.clear_timer(sweep_); }
    snapshots(const snapshots&) = delete;
    snapshots& operator=(const snapshots&) = delete;

    // The answer comes once the disks may be read.
    void take(const control::request& what, const control::snapshot& now, on_reply done);
    // Fails with the cause unless the snapshot was valid until now.
    result<> end(std::uint64_t id);

private:
    struct open_snapshot {
        std::vector<replica::volume_number> volumes; // those that still have a gate
        std::size_t unready = 0;
        on_reply taken; // empty once it was called
        std::string failure{};
    };
    struct sweep_timer : host::timer {
        explicit sweep_timer(snapshots& owner) : timer(due), of(owner) {}
        static void due(host::timer& self) { static_cast<sweep_timer&>(self).of.sweep(); }
        snapshots& of;
    };

    result<> check(const control::request& what, const control::snapshot& now) const;
    void failed(std::uint64_t id, const std::string& why);
    void remove_gates(std::uint64_t id, open_snapshot& of);
    void sweep();

    host::event_loop& loop_;
    host::volume_disks& disks_;
    host::claims& claims_;
    host::log_queue& log_;
    std::map<std::uint64_t, open_snapshot> open_;
    sweep_timer sweep_{*this};
};

} // namespace lockstep::engine
