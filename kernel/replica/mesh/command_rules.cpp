#include "kernel/replica/mesh/disk_commands.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/engine_restart.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/resize.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_commands final : command_rules {
    void after_handshake(machinery&, std::function<void()> action) const override { action(); }

    void promote(machinery& all, bool force, on_outcome done) const override {
        mesh::promote(all, force, std::move(done));
    }

    void demote(machinery& all, bool force, on_outcome done) const override {
        mesh::demote(all, force, std::move(done));
    }

    outcome resume_io(machinery& all) const override {
        mesh::resume_io(all);
        return {};
    }

    outcome connect(peer& to, const options::net_options& net) const override {
        return mesh::connect(to, net);
    }

    void disconnect(peer& from, on_outcome done) const override {
        mesh::disconnect(from, std::move(done));
    }

    void outdate(volume& target, const on_outcome& done) const override {
        mesh::outdate(target, done);
    }

    void invalidate(volume& target, peer_volume* source, bool reset_bitmap,
                    const on_outcome& done) const override {
        source != nullptr ? invalidate_from(*source, reset_bitmap, done)
                          : mesh::invalidate(target, reset_bitmap, done);
    }

    void repeat_failed_fencing(machinery& all) const override {
        node_of(all).fence.repeat_at = 0;
        look_again(all);
    }

    void invalidate_remote(peer_volume& there, bool reset_bitmap,
                           const on_outcome& done) const override {
        mesh::invalidate_remote(there, reset_bitmap, done);
    }

    void new_current_uuid(volume& target, bool clear_bitmap,
                          const on_outcome& done) const override {
        mesh::new_current_uuid(target, clear_bitmap, done);
    }

    void resize(volume& target, const disk_properties&, const resize_arguments& arguments,
                const on_outcome& done) const override {
        mesh::resize(target, arguments, done);
    }

    void volume_added(volume& target) const override {
        const machinery& all = *target.owner;
        // Its first event must not claim a quorum that was never counted.
        state_of(target).has_quorum &=
            !all.reports_as_drbd_9 || all.resource_options.quorum == options::node_count::off;
        look_again(*target.owner);
    }

    void prepare_removal(volume&, const std::function<void()>& then) const override { then(); }

    void volume_removed(volume& target) const override {
        tell_of_removal(target);
        node_of(*target.owner).volumes.erase(target);
        for (const peer_volume* each : target.at) {
            node_of(*target.owner).peer_volumes.erase(*each);
        }
    }

    std::string_view restart_obstacle(const machinery& all) const override {
        return mesh::restart_obstacle(all);
    }

    void continue_as_primary(machinery& all,
                             const per_peer<recovery_facts>& before) const override {
        mesh::continue_as_primary(all, before);
    }
};

} // namespace

const command_rules& rules_for_commands() {
    static const mesh_commands rules;
    return rules;
}

} // namespace lockstep::replica::mesh
