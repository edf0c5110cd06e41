// The option auto-promote, for both control planes. The devices exist in every role, and all their
// requests pass through here.
//
//     request on a Secondary     what happens
//     write, discard, zeroes     waits for a promotion by the usual rules, or fails
//     read                       is served from current data, unless another node is Primary
//     flush                      succeeds
//
// A node that a write has promoted demotes itself when its devices are closed (open_tracker.hpp).
// A Secondary with readers refuses the promotion of a peer (use_exchange.hpp). If another node
// writes nevertheless, the Secondary drops its page cache, and fails all I/O until the last close.
#pragma once

#include <vector>

#include "kernel/replica/api/io_queue.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/machinery/access/open_tracker.hpp"
#include "kernel/replica/machinery/access/use_exchange.hpp"

namespace lockstep::replica {

class auto_promote final : io_sink {
public:
    explicit auto_promote(machinery& all);

    void options_changed(bool was_enabled);
    void submit(io_request& request);
    void device_removed(volume& target);

    // For commands, also without the option: a peer may have it.
    void promote(bool force, on_outcome done);
    void demote(bool force, on_outcome done);
    void continue_as_primary(bool is_automatic);
    // `done` follows a probe of all devices, and the demotion that results from it.
    void check_openers(std::function<void()> done, bool asks_peers);

    bool is_automatic_primary() const;
    bool in_use(const volume& target) const;
    open_tracker& openers() { return openers_; }

    // Before and after the control plane's work in each round of machinery::settle().
    void watch_caches() {
        if (is_active_) {
            watch_each_cache();
        }
    }
    void settle() {
        if (is_active_) {
            advance();
        }
    }

private:
    struct promotion {
        bool force = false;
        on_outcome done;
    };

    void io_done(io_request& request, int error) override;
    bool is_enabled() const;
    bool allows_writer() const;
    bool serves_as_primary() const;
    bool is_only_reading();
    void assume_open();
    void watch_each_cache();
    void advance();

    void hold(io_request& request);
    bool release(io_request& request);
    bool release_read(volume& target, io_request& request);
    void fail_read(volume& target, io_request& request, std::string_view why);
    void promote_for_writes();
    void fail_writes(const outcome& refusal);
    void queue_promotion(bool force, on_outcome done);
    void start_promotions();
    void demote_if_closed();

    machinery& all_;
    open_tracker openers_;
    use_exchange exchange_;
    timer alarm_;
    bool is_active_;            // this node or a peer has had the option
    bool is_automatic_ = false; // a write has caused the last promotion
    bool is_demoting_ = false;
    unsigned promotions_ = 0; // queued or under way
    std::vector<promotion> queued_;
    std::vector<std::function<void()>> checks_;
    instant checks_end_at_ = 0;
    bool checks_peers_ = false;
    io_queue reads_;
    io_queue writes_;
    instant reads_fail_at_ = 0;
    instant reads_failed_at_ = 0;
    instant reads_not_before_ = 0;
    instant log_reads_from_ = 0;
    instant writes_fail_at_ = 0;
    instant retry_at_ = 0; // of a refused promotion or demotion
};

} // namespace lockstep::replica
