// Computes the digests of queued packets in a worker thread. The data connection sends only the
// packets before the first one that still lacks its digest.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "kernel/host/link_filter.hpp"
#include "kernel/host/worker_thread.hpp"
#include "kernel/wire/payload.hpp"

namespace lockstep::host {

class link_digests final : public link_filter {
public:
    static constexpr std::size_t jobs_max = 64;

    // `want_send` is called when gather() has a packet that it held back before.
    link_digests(event_loop& loop, link_user& user, std::function<void()> want_send)
        : link_filter(user), want_send_(std::move(want_send)), worker_(loop) {}

    // As replica::link_ports::digest_later(). Calls come in the order of their packets.
    [[nodiscard]] bool add(std::string_view algorithm, const_byte_span data, byte_span place);

    std::size_t gather(replica::channel which,
                       std::span<replica::output_segment> segments) override;
    void sent(replica::channel which, std::size_t bytes) override { user().sent(which, bytes); }

private:
    struct job {
        const_byte_span data;
        byte_span place;
    };

    void forget_link() override;
    void start_next();
    void compute();
    void finish();

    const std::function<void()> want_send_;
    std::string algorithm_;          // of all jobs
    std::array<job, jobs_max> jobs_; // a ring
    std::size_t first_ = 0;
    std::size_t count_ = 0;
    // The worker never writes into a packet, because the replica frees its packets before it closes
    // the link.
    wire::digest result_;
    worker_thread worker_; // busy with the first job, whenever there is one
};

} // namespace lockstep::host
