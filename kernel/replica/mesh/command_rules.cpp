#include <utility>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/disk_commands.hpp"
#include "kernel/replica/mesh/common/engine_restart.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/leader.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

struct mesh_commands final : command_rules {
    void after_handshake(machinery&, std::function<void()> action) const override { action(); }

    void promote(machinery& resource, bool force, on_outcome done) const override {
        mesh::promote(resource, force, std::move(done));
    }

    void demote(machinery& resource, bool force, on_outcome done) const override {
        mesh::demote(resource, force, std::move(done));
    }

    outcome resume_io(machinery& resource) const override {
        if (is_primary(resource)) {
            node_of(resource).fencing.overrule();
        }
        for (auto& [number, each] : resource.volumes) {
            give_up_waiting(*each);
        }
        state::own_part next = resource.common;
        next.suspended_user = false;
        set_suspension(resource, next);
        schedule_of(resource).changed();
        return {};
    }

    void repeat_failed_fencing(machinery& resource) const override {
        node_of(resource).fencing.repeat_now();
    }

    outcome connect(peer& remote, const options::net_options& net) const override {
        return mesh::connect(remote, net);
    }

    void disconnect(peer& remote, on_outcome done) const override {
        mesh::disconnect(remote, std::move(done));
    }
    void outdate(volume& device, const on_outcome& done) const override {
        mesh::outdate(device, done);
    }

    void invalidate(volume& device, peer_volume* source, bool reset_bitmap,
                    const on_outcome& done) const override {
        source != nullptr ? protocol_of(device).invalidate_from(*source, reset_bitmap, done)
                          : mesh::invalidate(device, reset_bitmap, done);
    }

    void invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                           const on_outcome& done) const override {
        protocol_of(peer_device).invalidate_remote(peer_device, reset_bitmap, done);
    }

    void new_current_uuid(volume& device, bool clear_bitmap,
                          const on_outcome& done) const override {
        mesh::new_current_uuid(device, clear_bitmap, done);
    }

    void resize(volume& device, const disk_properties&, const resize_arguments& arguments,
                const on_outcome& done) const override {
        protocol_of(device).resize(device, arguments, done);
    }

    void volume_added(volume& device) const override {
        const machinery& resource = *device.owner;
        // The volume's first event must not claim a quorum that was never counted.
        if (resource.reports_as_drbd_9 &&
            resource.resource_options.quorum != options::node_count::off) {
            state_of(device).has_quorum.set(false);
        }
        schedule_of(device).changed();
    }

    void prepare_removal(volume&, const std::function<void()>& then) const override { then(); }

    void volume_removed(volume& device) const override {
        auto& self = static_cast<plane&>(node_of(device));
        self.protocol->volume_removed(device);
        self.volumes.erase(device);
        for (peer_volume* each : device.at) {
            self.forget(*each);
        }
    }

    std::string_view restart_obstacle(const machinery& resource) const override {
        return mesh::restart_obstacle(resource);
    }

    // The previous engine has used the native protocol, or it could not have been replaced.
    void continue_as_primary(machinery& resource,
                             const per_peer<recovery_facts>& before) const override {
        native::continue_as_leader(resource, before);
    }
};

} // namespace

const command_rules& rules_for_commands = mesh_commands{};

} // namespace lockstep::replica::mesh
