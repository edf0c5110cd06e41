#include "kernel/replica/peer_handle.hpp"

#include <cstdlib>
#include <system_error>
#include <utility>

#include "kernel/replica/assembly.hpp"
#include "kernel/replica/commands/command_target.hpp"
#include "kernel/replica/commands/option_checks.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

// --- events of the link ---

void peer_handle::link_established(bool resolve_conflicts) {
    if (peer_.common.connection == connection::wf_connection) {
        peer_.handshake.link_established(resolve_conflicts);
    }
    assembly_of(peer_).settle();
}

void peer_handle::link_lost(channel, int error) {
    assembly& all = assembly_of(peer_);
    if (all.plane->links.closed_by_peer(peer_)) {
        all.settle();
        return;
    }
    if (peer_.common.connection == connection::disconnecting) {
        peer_.disconnect_at_once({}, parting::by_command);

    } else {
        const std::string what = error == 0 ? "the peer closed the connection"
                                            : std::generic_category().message(std::abs(error));
        peer_.drop_link(error == 0 ? connection::broken_pipe : connection::network_failure,
                        what + std::string(peer_.handshake.where_it_ended()));
    }
    all.settle();
}

std::size_t peer_handle::receive(channel which, const_byte_span bytes) {
    const std::size_t taken = peer_.link.receive(which, bytes);
    assembly_of(peer_).settle();
    return taken;
}

byte_span peer_handle::receive_target(channel which) {
    return peer_.link.receive_target(which);
}

void peer_handle::received_in_place(channel which, std::size_t count) {
    peer_.link.received_in_place(which, count);
    assembly_of(peer_).settle();
}

std::size_t peer_handle::gather(channel which, std::span<output_segment> segments) {
    return peer_.link.gather(which, segments);
}

void peer_handle::sent(channel which, std::size_t bytes) {
    peer_.link.sent(which, bytes);
    assembly_of(peer_).settle();
}

// --- commands ---

outcome peer_handle::connect(const connect_arguments& arguments) {
    assembly& all = assembly_of(peer_);
    if (peer_.common.connection != connection::standalone) {
        return refused(125, "Device has a net-config (use disconnect first)",
                       "disconnect first, or use net-options to change settings");
    }
    if (auto refused = check_net_options(all, arguments.net); !refused.ok) {
        return refused;
    }
    if (arguments.discard_my_data && all.acts_as_primary()) {
        return refused(123, "--discard-my-data not allowed when primary", "demote first");
    }
    peer_.handshake.set_discard_my_data(arguments.discard_my_data);
    peer_.handshake.set_tentative(arguments.tentative);
    if (!peer_.is_configured) {
        peer_.node_ids = arguments.node_ids;
    }
    outcome begun = all.plane->commands.connect(peer_, arguments.net);
    if (begun.ok) {
        all.settle();
    }
    return begun;
}

void peer_handle::disconnect(bool force, on_outcome done) {
    assembly& all = assembly_of(peer_);
    if (force) {
        peer_.disconnect_at_once("disconnect --force", parting::by_command);
        all.settle();
        done({});
        return;
    }
    all.plane->commands.disconnect(peer_, std::move(done));
    all.settle();
}

void peer_handle::check_peer(on_outcome done, std::uint32_t limit_ms) {
    // Nodes that are lost together are found out together.
    for (peer* each : peer_.all.peers) {
        if (each != &peer_) {
            each->keepalive.probe();
        }
    }
    peer_.keepalive.ping(
        [done = std::move(done)](bool answered) {
            constexpr int code = static_cast<int>(verdict::need_connection);
            done(answered
                     ? outcome{}
                     : refused(code, "The peer does not answer", "there is no connection now"));
        },
        limit_ms == 0 || peer_.net.protocol == options::protocol::a ? never
                                                                    : milliseconds(limit_ms));
}

void peer_handle::outdate_peer() {
    if (pair_control* const pair = assembly_of(peer_).pair()) {
        pair->fencing.peer_is_excluded();
    }
    assembly_of(peer_).settle();
}

void peer_handle::invalidate_local(volume_number number, on_outcome done, bool reset_bitmap) {
    assembly& all = assembly_of(peer_);
    with_known_disk(all, number, done, [&all, &meant = peer_, done, reset_bitmap](volume& target) {
        peer_volume& source = meant.of(target);
        if (target.disk == nullptr) {
            done(no_disk());
        } else if (source.state.peer_disk != disk::up_to_date) {
            done(outcome_of(source.connected() ? verdict::no_up_to_date_disk
                                               : verdict::need_connection));
        } else {
            all.plane->commands.invalidate(target, &source, reset_bitmap, done);
        }
    });
}

void peer_handle::invalidate_remote(volume_number number, on_outcome done, bool reset_bitmap) {
    assembly& all = assembly_of(peer_);
    with_known_disk(all, number, done, [&all, &meant = peer_, done, reset_bitmap](volume& target) {
        all.plane->commands.invalidate_remote(meant.of(target), reset_bitmap, done);
    });
}

void peer_handle::pause_sync(volume_number number, on_outcome done) {
    with_volume(assembly_of(peer_), number, done, [&](volume& target) {
        if (peer_.of(target).state.sync_paused_user) {
            done(refused(134, "Sync-pause flag is already set", "resume-sync clears it"));
            return;
        }
        done(outcome_of(request_state(peer_.of(target), state_change{}.with_paused_user(true))));
    });
}

void peer_handle::resume_sync(volume_number number, on_outcome done) {
    with_volume(assembly_of(peer_), number, done, [&](volume& target) {
        if (!peer_.of(target).state.sync_paused_user) {
            const state::peer_part& now = peer_.of(target).state;
            done(now.sync_paused_after ? refused(156, "Sync-pause flag is set by resync-after",
                                                 "it goes on when the other resource is in sync")
                 : now.sync_paused_peer
                     ? refused(157, "Sync-pause flag is set by the peer", "resume it on the peer")
                     : refused(135, "Sync-pause flag is already cleared", "nothing is paused"));
            return;
        }
        done(outcome_of(request_state(peer_.of(target), state_change{}.with_paused_user(false))));
    });
}

void peer_handle::verify(volume_number number, std::uint64_t start_sector,
                         std::uint64_t stop_sector, on_outcome done) {
    with_volume(assembly_of(peer_), number, done, [&](volume& target) {
        peer_.verify.start(peer_.of(target), start_sector, stop_sector, done);
    });
}

outcome peer_handle::change_net_options(const options::net_options& options) {
    assembly& all = assembly_of(peer_);
    if (!peer_.has_net) {
        return refused(162, "Device does not have a net-config", "connect first");
    }
    if (auto refused = check_net_options(all, options); !refused.ok) {
        return refused;
    }
    if (auto refused = check_net_change(peer_, options); !refused.ok) {
        return refused;
    }
    peer_.security.options_changed(std::exchange(peer_.net, options));
    if (peer_.link.up && !peer_.handshake.before_parameters()) {
        all.plane->links.net_options_changed(peer_);
        if (peer_.link.rules.has_ack_flags()) {
            peer_.handshake.send_protocol(wire::command::protocol_update);
        }
        for (auto& [number, each] : all.volumes) {
            if (peer_.of(*each).connected()) {
                peer_.handshake.send_sync_settings(peer_.of(*each));
            }
        }
    }
    all.world.changed();
    all.settle();
    return {};
}

state::volume_state peer_handle::state_of(volume_number number) const {
    const peer_volume* found = peer_.find(number);
    return found != nullptr ? found->whole_state()
                            : state::volume_state{peer_.all.common, peer_.common};
}

} // namespace lockstep::replica
