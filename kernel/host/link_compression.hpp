// Puts the stream of the data connection into frames (compressed_frames.hpp), and takes it out of
// them. Each direction switches to frames by itself, when the replica says so.
#pragma once

#include <functional>
#include <optional>

#include "kernel/host/compressed_frames.hpp"
#include "kernel/host/link_filter.hpp"
#include "kernel/host/worker_thread.hpp"

namespace lockstep::host {

class link_compression final : public link_filter {
public:
    struct hooks {
        std::function<void(const error&)> malformed;
        std::function<void()> want_send; // gather() has a frame now that it did not have before
    };

    link_compression(event_loop& loop, link_user& user, hooks calls)
        : link_filter(user), calls_(std::move(calls)), worker_(loop) {}

    // As the methods of replica::link_ports.
    void send_frames_from(std::uint64_t offset);
    void set_compression(bool is_on) { compresses_ = is_on; }
    void receive_frames();

    std::size_t receive(replica::channel which, const_byte_span bytes) override;
    byte_span receive_target(replica::channel which) override;
    std::size_t gather(replica::channel which,
                       std::span<replica::output_segment> segments) override;
    void sent(replica::channel which, std::size_t bytes) override;

private:
    void forget_link() override;
    std::size_t gather_plain(std::span<replica::output_segment> segments);
    void make_frame();

    const hooks calls_;

    std::uint64_t plain_sent_ = 0;
    std::optional<std::uint64_t> frames_from_;
    bool compresses_ = false;
    const_byte_span unsent_;      // of the present frame
    std::size_t frame_plain_ = 0; // the user's bytes in it

    bool receives_frames_ = false;
    // The frame's last byte counts as not taken until this is empty, so that the socket waits.
    const_byte_span undelivered_;

    // They outlast the link, because the user may close it while it reads their memory.
    std::optional<frame_encoder> encoder_;
    std::optional<frame_decoder> decoder_;

    worker_thread worker_; // while it is busy, it alone uses `encoder_` and `unsent_`
};

} // namespace lockstep::host
