// Holds back each write to a disk until the keeper's undo server has saved the old blocks.
// Replication matters more than the copy: if the server fails or is slow, the gate opens for good.
// For a rollback point it first tells its owner, and holds the writes until stop().
// For a snapshot it opens, and then tells its owner.
#pragma once

#include <array>
#include <functional>
#include <optional>

#include "kernel/host/backing_disk.hpp"
#include "kernel/host/claims.hpp"
#include "kernel/host/keeper.hpp"
#include "kernel/host/saved_blocks.hpp"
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
        std::function<void()> failed{}; // for a rollback point; called from the loop
        // For a snapshot, whose failure is reported by `warn`. It is ready once the disk has no
        // write from before the gate.
        std::function<bool()> is_drained{};
        std::function<void()> ready{};
    };
    struct plan {
        std::string path;
        std::uint64_t id;
        std::uint64_t device_bytes;
        std::uint64_t blocks_max;
        int disk;
        undo_purpose purpose = undo_purpose::repair;
    };

    undo_gate(parts use, const plan& what, const replica::bitmap& changed);
    ~undo_gate();
    undo_gate(const undo_gate&) = delete;
    undo_gate& operator=(const undo_gate&) = delete;

    void submit(replica::disk_request& request);
    // Passes all requests on. The gate may be destroyed once it is idle.
    void stop();
    void remove_file_and_stop();
    // Of a snapshot: stops, and tells the owner why.
    void abandon(const std::string& why);
    // The file stays valid, so the requests that wait go to `fail`.
    void fail_and_stop(const std::function<void(replica::disk_request&)>& fail);
    bool is_idle() const { return !reply_.pending; }

private:
    template <class Event>
    struct event : Event {
        event(undo_gate& owner, typename Event::function called) : Event(called), gate(owner) {}
        undo_gate& gate;
    };

    result<> start_server(const plan& what, const replica::bitmap& changed);
    void send_batch();
    void await_drain();
    void go_on();
    void await_reply(instant limit);
    void give_up(const std::string& why);
    void pass_all(request_line& line);
    static void replied(completion& self, int bytes);
    static void expired(timer& self);

    parts use_;
    std::string path_;
    std::string claim_;
    instant ends_at_;
    owned_fd socket_;
    undo_purpose purpose_;
    // `creating` holds the metadata too, which may name the file; `failed` holds only the data.
    enum class state : std::uint8_t { creating, draining, saving, failed, stopped };
    state state_ = state::stopped;
    request_line metadata_;
    request_line queued_;
    request_line sent_;
    std::array<block_range, undo_ranges_max> batch_{};
    std::size_t batch_size_ = 0;
    std::optional<saved_blocks> saved_; // of a snapshot
    undo_reply answer_{};
    event<completion> reply_{*this, replied};
    event<timer> deadline_{*this, expired};
};

} // namespace lockstep::host
