#include "simulation/cluster/witness.hpp"

#include <fmt/format.h>

namespace lockstep::simulation {

witness::witness(cluster& of, pair_world& engines, const history_settings& settings)
    : of_(of), seen_(engines, settings) {
    for (auto& each : of_.engines.nodes) {
        each->on_changed = [this, before = each->on_changed] {
            before();
            look();
        };
    }
    of_.on_power_loss = [this](node_id id) {
        look_at_record();
        seen_.crashes(id - 1);
        cache_lost_.at(id - 1) = true;
        was_leaving_.at(2 - id) = of_.at(3 - id).is_leaving();
    };
    of_.engines.on_acknowledged = [this](unsigned side, const client_request& request) {
        acknowledged(side, request);
    };
}

void witness::look() {
    for (unsigned side = 0; side < 2; ++side) {
        const bool is_primary = of_.is_primary(side + 1);
        if (is_primary && !was_primary_.at(side)) {
            promoted(side);
        }
        was_primary_.at(side) = is_primary;
    }
    look_at_record();
    seen_.look();
    if (seen_.in_sync(0) && seen_.in_sync(1)) {
        cache_lost_ = {};
    }
}

void witness::look_at_record() {
    const node_set& good = of_.record().in_sync;
    for (unsigned side = 0; side < 2; ++side) {
        look_at_departure(side);
        seen_.now_replaced(side, is_replaced(side));
        seen_.now_excluded(side, !good.empty() && !good.contains(side + 1));
    }
}

// A departure takes its time, and counts from when the peer has last answered: one that loses its
// power meanwhile is alone already.
void witness::look_at_departure(unsigned side) {
    const bool has_left = !of_.record().in_sync.contains(side + 1);
    if (was_leaving_.at(side) && has_left) {
        of_.engines.models[0].forget_unflushed();
    }
    was_leaving_.at(side) &= !has_left && !of_.engines.nodes[1 - side]->alive();
}

void witness::promoted(unsigned side) {
    ++promotions_;
    last_promoted_ = side;
    // Alone by the word of a majority; or by hand, beside a peer that knows itself that it is
    // behind.
    const node_id other = 2 - side;
    const bool is_alone =
        of_.engines.nodes[side]->state().connection < state::connection::connected;
    if (is_alone && of_.record().in_sync.contains(other) && is_current(other - 1)) {
        of_.engines.fail_with(
            fmt::format("node {} became Primary alone, and the record has both", side));
    }
}

bool witness::is_current(unsigned side) const {
    const auto stored = read_superblock(of_.engines.nodes[side]->metadata_at(0));
    return stored.has(format::md_flag::consistent) && stored.has(format::md_flag::was_up_to_date);
}

// Somebody else was promoted since.
bool witness::is_replaced(unsigned side) const {
    return last_promoted_ && last_promoted_ != side;
}

void witness::acknowledged(unsigned /*side*/, const client_request& request) {
    for (const node_id member : of_.record().in_sync) {
        if (!cache_lost_.at(member - 1) && !seen_.was_overruled()) {
            check_copy(member - 1, request);
        }
    }
}

void witness::check_copy(unsigned side, const client_request& request) {
    model& known = of_.engines.models[request.io.volume];
    const std::uint64_t first = request.io.offset / sector_bytes;
    const std::uint64_t last = first + request.io.size / sector_bytes - 1;
    for (const std::uint64_t at : {first, last}) {
        sector content;
        of_.engines.nodes[side]->data_disk(request.io.volume).read_now(at * sector_bytes, content);
        const std::string wrong = known.check(at, content, known.now());
        // Whose disk knows itself that it is behind is not promoted, whatever the record says yet.
        if (!wrong.empty() && is_current(side)) {
            of_.engines.fail_with(fmt::format("write {} is acknowledged, and missing on node {}, "
                                              "which the record calls in sync: {}",
                                              request.tag, side, wrong));
            return;
        }
    }
}

} // namespace lockstep::simulation
