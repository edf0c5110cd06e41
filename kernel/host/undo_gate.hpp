// Holds back each write to a disk until the keeper's undo server has saved the old blocks.
// Replication matters more than the copy: if the server fails or is slow, the gate opens for good.
#pragma once

#include <array>
#include <functional>

#include "kernel/host/backing_disk.hpp"
#include "kernel/host/claims.hpp"
#include "kernel/host/keeper.hpp"
#include "kernel/host/undo_protocol.hpp"

namespace lockstep::host {

class undo_gate {
public:
    struct parts {
        event_loop& loop;
        keeper& companion;
        class claims& claims;
        std::function<void(replica::disk_request&)> pass;
        std::function<void(const std::string&)> warn;
    };
    struct plan {
        std::string path;
        std::uint64_t id;
        std::uint64_t device_bytes;
        std::uint64_t blocks_max;
        int disk;
    };

    undo_gate(parts use, const plan& what, const replica::bitmap& changed);
    ~undo_gate();
    undo_gate(const undo_gate&) = delete;
    undo_gate& operator=(const undo_gate&) = delete;

    void submit(replica::disk_request& request);
    // Passes all requests on. The gate may be destroyed once it is idle.
    void stop();
    bool is_idle() const { return !reply_.pending; }

private:
    template <class Event>
    struct event : Event {
        event(undo_gate& owner, typename Event::function called) : Event(called), gate(owner) {}
        undo_gate& gate;
    };

    result<> start_server(const plan& what, const replica::bitmap& changed);
    void send_batch();
    void pass_all(request_line& line);
    static void replied(completion& self, int bytes, unsigned flags);
    static void expired(timer& self);

    parts use_;
    std::string path_;
    std::string claim_;
    instant ends_at_;
    owned_fd socket_;
    bool is_saving_ = false;
    request_line queued_;
    request_line sent_;
    undo_reply answer_{};
    event<completion> reply_{*this, replied};
    event<timer> deadline_{*this, expired};
};

} // namespace lockstep::host
