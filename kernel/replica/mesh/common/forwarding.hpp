// The requests of a forwarder: a further Primary under allow-two-primaries.
//
// A mesh has one leader, which orders all writes. A forwarder votes and replicates like a
// Secondary, and sends its requests to the leader (forwarded_io.hpp). It keeps each request until
// the reply, and repeats it with the next leader, which may be itself. A Secondary that is open
// beside a leader forwards its reads in the same way. Only the native protocol sends grants.
//
// The leader makes each forwarded write durable before it replies. A crash of the leader therefore
// loses none. The users of the forwarder continue without an error if a new leader is elected that
// has those writes.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "kernel/replica/api/io_queue.hpp"
#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/machinery/machinery.hpp"
#include "kernel/state/lineage.hpp"
#include "kernel/wire/mesh_payloads.hpp"

namespace lockstep::replica::mesh {

// A node forwards at most so many requests at a time.
constexpr std::size_t forward_window = 32;

class forwarding_queue {
public:
    explicit forwarding_queue(machinery& resource) : resource_(resource) {}

    void add(io_request& request);
    // Sends, fails or submits the waiting requests.
    void drive();
    void fail_all();
    bool is_idle() const { return waiting_.empty() && sent_.empty(); }
    // Requests are open, and the leader has answered none for a second.
    bool is_stalled() const;

    void grant_received(peer_volume& sender, const wire::forward_grant& grant);
    void forget_grant(const peer_volume& peer_device) { grants_[peer_device].reset(); }
    // The leader's permission to forward requests of this volume, or null.
    const wire::forward_grant* grant_for(const volume& device) const;

    void reply_received(const wire::forward_reply& reply);
    void read_data_received(std::uint64_t id, const buffer_ref& data);

private:
    struct sent_request {
        io_request* request = nullptr;
        std::uint64_t id = 0;
    };

    bool fits_window(const io_request& next) const;
    void send(peer& leader, io_request& request);
    void take_back_sent();
    // Null: the request was taken back.
    io_request* take_sent(std::uint64_t id);

    machinery& resource_;
    state_table<std::optional<wire::forward_grant>> grants_;
    io_queue waiting_;
    std::vector<sent_request> sent_;
    std::uint64_t last_id_ = 0;
    instant progress_at_ = 0; // the last answer, or the first request after an idle time
    // The candidacy ID of the leader, and the serial of the link, to which those were sent.
    std::pair<std::uint64_t, std::uint64_t> sent_to_;
};

// A disk or a leader with this history has all writes of that generation.
bool includes_generation(const state::lineage& history, std::uint64_t generation);
void send_forward_data(peer& remote, const io_request& request, std::uint64_t id);

} // namespace lockstep::replica::mesh
