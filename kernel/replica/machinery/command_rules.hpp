// The commands of drbdsetup whose meaning depends on the control plane.
#pragma once

#include <functional>
#include <string_view>

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/core/control_plane.hpp"

namespace lockstep::replica {

struct command_rules {
    virtual ~command_rules() = default;

    // Runs the action when no handshake depends on the present role, disks and sizes.
    virtual void after_handshake(machinery& all, std::function<void()> action) const = 0;
    virtual void promote(machinery& all, bool force, on_outcome done) const = 0;
    virtual void demote(machinery& all, bool force, on_outcome done) const = 0;
    virtual outcome resume_io(machinery& all) const = 0;
    virtual void repeat_failed_fencing(machinery& all) const = 0;
    virtual outcome connect(peer& to, const options::net_options& net) const = 0;
    virtual void disconnect(peer& from, on_outcome done) const = 0;
    virtual void outdate(volume& target, const on_outcome& done) const = 0;
    // `source` is null unless the command names the peer to sync from.
    virtual void invalidate(volume& target, peer_volume* source, bool reset_bitmap,
                            const on_outcome& done) const = 0;
    virtual void invalidate_remote(peer_volume& there, bool reset_bitmap,
                                   const on_outcome& done) const = 0;
    virtual void new_current_uuid(volume& target, bool clear_bitmap,
                                  const on_outcome& done) const = 0;
    virtual void resize(volume& target, const disk_properties& properties,
                        const resize_arguments& arguments, const on_outcome& done) const = 0;

    // Also after a removal that was given up.
    virtual void volume_added(volume& target) const = 0;
    virtual void prepare_removal(volume& target, const std::function<void()>& then) const = 0;
    // The plane drops its state of the volume.
    virtual void volume_removed(volume& target) const = 0;

    // On a Primary: why no other engine could take its place; empty if one could.
    virtual std::string_view restart_obstacle(const machinery& all) const = 0;
    virtual void continue_as_primary(machinery& all,
                                     const per_peer<recovery_facts>& before) const = 0;
};

} // namespace lockstep::replica
