#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

namespace {

struct pair_syncs final : sync_rules {
    // The options belong to the volume, and the peer may change them.
    const options::disk_options& options_for(const peer_volume& there) const override {
        return there.own.options;
    }

    void start_source(peer_volume& there) const override {
        pair_of(there.peer.all).resyncs.start_source(there);
    }

    void start_verify(peer_volume& there, const on_outcome& done) const override {
        pair_of(there.peer.all)
            .commands.change_volume(there.own, change_to(connection::verify_s), done);
    }

    bool may_request(const peer_volume&, std::uint64_t, std::uint64_t) const override {
        return true;
    }

    // The target has stored the generation of this resync, and has sent its last report of the old
    // data. If it now reports a good disk, the resync has ended.
    bool accept_request(peer_volume& there) const override {
        notes(there).lacks_completed = false;
        run_notes(there).was_asked = true;
        notes(there).is_behind &= !is_sync_source(there.state.connection);
        return true;
    }

    void write_settled(peer_volume& there) const override {
        pair_of(there.peer.all).resyncs.finish_if_settled(there);
    }

    void all_copied(peer_volume& there) const override {
        pair_of(there.peer.all).resyncs.all_copied(there);
    }

    void run_abandoned(peer_volume& there) const override {
        pair_of(there.peer.all).resyncs.hold_requests(there, false);
        notes(there).early_sync_uuid.reset();
    }
};

struct pair_scrubs final : scrub_rules {
    void difference_found(peer_volume& there) const override {
        local_disk& own = *there.own.disk;
        if (!own.super.has(format::md_flag::has_differences)) {
            own.set_flags(own.super.flags | format::md_flag::has_differences);
            own.store_superblock();
        }
    }

    bool may_have_differences(const peer_volume&) const override { return true; }

    bool should_be_equal(const peer_volume& there) const override {
        return there.connected() && there.state.peer_disk == disk::up_to_date;
    }

    bool may_lead(const peer_volume& there) const override {
        return there.peer.all.common.role != role::primary && scrub::is_in_sync(there);
    }

    std::optional<scrub::participants> candidates(const volume& target) const override {
        return scrub::participants{
            .has_own_disk = target.has_disk(disk::up_to_date),
            .peers = scrub::is_in_sync(at_peer(target)) ? scrub::bit_of(only_peer) : 0};
    }

    peer_volume* find_peer(const volume& target, std::uint32_t) const override {
        return &at_peer(target);
    }
};

} // namespace

const scrub_rules& rules_for_scrubs = pair_scrubs{};
const sync_rules& rules_for_syncs = pair_syncs{};

} // namespace lockstep::replica::pair
