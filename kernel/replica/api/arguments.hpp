// The arguments of the commands and events of a resource.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/peer_id.hpp"
#include "kernel/replica/api/status.hpp"

namespace lockstep::replica {

// The longest read lease; see core/peer/read_lease.hpp.
constexpr std::uint32_t read_lease_ms_max = 60'000;

struct resize_arguments {
    std::uint64_t size_sectors = 0; // option size; 0: as large as possible
    bool assume_peer_has_space = false;
    bool assume_clean = false; // the new part is not synced
};

// What the engine of a Primary knew of a peer when it died, and its disks do not say.
struct recovery_facts {
    std::uint64_t link = 0; // as in its status: connections are counted on
    parting parted = parting::by_command;
    std::map<volume_number, state::volume_state> states;
    // Only a mesh needs these. They are the same for all peers.
    struct own_volume {
        std::uint64_t generation = 0;
        bool had_quorum = true;
    };
    std::map<volume_number, own_volume> volumes{};
    bool is_auto_promoted = false;
};

// Where a verify begins: behind what one that was interrupted has compared, else at the start.
constexpr std::uint64_t verify_from_where_it_stopped = ~std::uint64_t{0};

struct connect_arguments {
    options::net_options net;
    bool discard_my_data = false;
    bool tentative = false;
    std::optional<pair_ids> node_ids; // with them the language of DRBD 9 is offered, too
};

// One segment to send; valid until sent() or close_link().
struct output_segment {
    const std::byte* bytes = nullptr;
    std::size_t size = 0;
};

} // namespace lockstep::replica
