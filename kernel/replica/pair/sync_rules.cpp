#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"

namespace lockstep::replica::pair {

namespace {

struct pair_syncs final : sync_rules {
    void start_source(peer_volume& there) const override {
        there.peer.all.pair->resyncs.start_source(there);
    }

    void start_verify(peer_volume& there, const on_outcome& done) const override {
        there.peer.all.pair->commands.change_volume(
            there.own, state::state_change{}.with(state::connection::verify_s), done);
    }

    bool may_request(const peer_volume&, std::uint64_t, std::uint64_t) const override {
        return true;
    }

    // The target has stored the generation of this resync, and has sent its last report of the old
    // data. If it now reports a good disk, the resync has ended.
    void block_requested(peer_volume& there) const override {
        there.pair->lacks_completed = false;
        there.pair->run.was_asked = true;
        there.pair->is_behind &= !is_sync_source(there.state.connection);
    }

    void write_settled(peer_volume& there) const override {
        there.peer.all.pair->resyncs.finish_if_settled(there);
    }

    void all_copied(peer_volume& there) const override {
        there.peer.all.pair->resyncs.all_copied(there);
    }

    void run_abandoned(peer_volume& there) const override {
        there.peer.all.pair->resyncs.hold_requests(there, false);
        there.pair->early_sync_uuid.reset();
    }

    void run_reset(peer_volume& there) const override { there.pair->run = {}; }

    void difference_found(peer_volume& there) const override {
        local_disk& own = *there.own.disk;
        if (!own.super.has(format::md_flag::has_differences)) {
            own.set_flags(own.super.flags | format::md_flag::has_differences);
            own.store_superblock([](bool) {});
        }
    }

    bool may_have_differences(const peer_volume&) const override { return true; }

    bool should_be_equal(const peer_volume& there) const override {
        return there.connected() && there.state.peer_disk == state::disk::up_to_date;
    }

    bool may_lead_scrub(const peer_volume& there) const override {
        return there.peer.all.common.role != state::role::primary && scrub::is_in_sync(there);
    }

    std::optional<scrub::participants> own_part_in_scrub(const volume& target) const override {
        return scrub::participants{.has_own_disk = target.has_disk(state::disk::up_to_date)};
    }

    bool takes_part_in_scrub(const peer_volume& there) const override {
        return scrub::is_in_sync(there);
    }

    bool repairs_by_scrub() const override { return true; }
};

} // namespace

const sync_rules& rules_for_syncs() {
    static const pair_syncs rules;
    return rules;
}

} // namespace lockstep::replica::pair
