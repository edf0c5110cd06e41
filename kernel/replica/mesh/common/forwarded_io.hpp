// The leader's side of forwarding.hpp.
//
// A peer repeats its open requests after a reconnect. The first copy of a write must not overwrite
// a later write, so the leader grants nothing until all requests of earlier connections have ended.
#pragma once

#include <cstdint>
#include <list>
#include <optional>

#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/machinery/machinery.hpp"
#include "kernel/wire/mesh_payloads.hpp"

namespace lockstep::replica::mesh {

class forwarded_io {
public:
    explicit forwarded_io(machinery& resource) : resource_(resource) {}

    void send_grants(volume& device);
    void forget_grant(const peer_volume& peer_device) { grants_[peer_device].reset(); }
    // `data` is empty unless the request is a write.
    void request_received(peer_volume& sender, const wire::forward_request& asked,
                          const buffer_ref& data);
    // Submits the waiting requests, and answers those that have ended.
    void drive();
    bool is_idle() const { return requests_.empty(); }

private:
    struct forwarded_request final : io_sink {
        enum class stage : std::uint8_t { waiting, submitted, succeeded, failed };

        io_request request;
        peer* sender = nullptr;
        std::uint64_t id = 0;
        std::uint64_t candidacy_id = 0;
        std::uint64_t link_serial = 0;
        stage now = stage::waiting;

        void io_done(io_request& ended, int error) override;
        bool is_obsolete() const;
    };

    void submit(forwarded_request& one);
    bool send_reply(const forwarded_request& one);
    bool advance(forwarded_request& one);

    machinery& resource_;
    state_table<std::optional<wire::forward_grant>> grants_;
    std::list<forwarded_request> requests_;
    std::list<forwarded_request> spare_; // so that a request allocates nothing
};

} // namespace lockstep::replica::mesh
