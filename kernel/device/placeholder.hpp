// The block device behind a permanent /dev/drbdN while its volume is not published.
//
// It has the volume's size and device number, is read-only, and fails every read. A promotion
// replaces it, so no cached page and no open descriptor outlasts a change of role.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kernel/device/block_front.hpp"

namespace lockstep::device {

// The caller waits for the end of each operation before it begins the next.
class placeholder : volume_io, block_front_owner, host::deferred {
public:
    using on_done = front_ends::on_done;

    placeholder(const device_surroundings& around, const volume_names& names,
                std::uint64_t number_seed);
    ~placeholder() override;

    // Also true after a failed show(), so that a failure is not repeated at once.
    bool was_shown_with(std::uint64_t size_bytes) const { return shown_with_ == size_bytes; }
    // Creates or resizes the device. A size of 0 is not known yet.
    void show(std::uint64_t size_bytes, const on_done& done);
    // An open descriptor does not prevent this, or it could block a failover.
    void remove(const std::function<void()>& then);
    bool idle() const { return front_ == nullptr && closing_.empty(); }

private:
    void create(bool by_ublk, const on_done& done);
    void close_front();
    void take_turn();
    void submit(replica::io_request& asked) override;
    void front_lost(std::string_view why) override;
    void front_drained() override { around_.loop.defer(*this); }

    front_end_settings settings_;
    device_surroundings around_;
    volume_properties properties_;
    std::optional<std::uint64_t> shown_with_;
    bool is_in_service_ = false; // created, and neither lost nor being removed
    std::unique_ptr<block_front> front_;
    std::vector<std::unique_ptr<block_front>> closing_;
    std::vector<replica::io_request*> refused_;
};

} // namespace lockstep::device
