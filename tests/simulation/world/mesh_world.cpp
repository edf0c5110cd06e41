#include "mesh_world.hpp"

#include <fmt/format.h>

#include "checks.hpp"
#include "kernel/wire/protocol.hpp"

namespace lockstep::simulation {

using replica::outcome;
using state::connection;

mesh_settings::mesh_settings() {
    each.v09_bitmaps = 5;
    each.device_sectors = 1024;
    each.net.protocol = options::protocol::c;
    each.net.ping_int_s = 1;
    each.net.timeout_ds = 10;
    each.net.ko_count = 3;
    each.disk.c_plan_ahead_ds = 0;
    each.disk.resync_rate_kib = 100'000;
    each.resource.quorum = options::node_count::majority;
}

mesh_world::mesh_world(std::uint64_t seed, const mesh_settings& given)
    : world(seed, given.disks + given.clients, given.each.volumes, timer_order::after_other_events),
      settings(given) {
    verbose = given.verbose;
    for (unsigned id = 0; id < given.disks + given.clients; ++id) {
        node_settings own = settings.each;
        own.is_client = id >= settings.disks;
        node& made = add_node(std::make_unique<node>(events, random, id, own));
        made.on_changed = [this, id] {
            ++changes;
            note_promotion(id);
            excuse_lost_caches();
        };
        for (volume_number volume = 0; volume < own.volumes; ++volume) {
            create_metadata(made.metadata_at(volume));
        }
        for (unsigned other = 0; other < id; ++other) {
            between(other, id).dialect = {wire::numbered_version_max, wire::feature::numbered};
        }
    }
}

bool mesh_world::may_serve(unsigned id, volume_number volume) const {
    const replica::resource_status status = nodes[id]->status();
    return (forced_to_demote_ >> id & 1U) == 0 && !status.fails_io &&
           status.volumes[volume].has_quorum && !status.volumes[volume].lacks_data;
}

void mesh_world::demote_by_force(unsigned id, const replica::on_outcome& done) {
    forced_to_demote_ |= primaries_ & 1U << id;
    engine(id).secondary_with_errors(done);
}

outcome mesh_world::connect(unsigned id, unsigned other, bool discard_my_data) {
    options::net_options net = nodes[id]->settings().net;
    if (id == settings.disks - 1 || other == settings.disks - 1) {
        net.protocol = settings.distant_protocol;
        net.on_congestion = settings.distant_congestion;
    }
    return peer(id, other).connect({net, discard_my_data, false, {}});
}

void mesh_world::add_peers(unsigned id, unsigned hosts) {
    node& own = *nodes[id];
    for (unsigned other = 0; other < hosts; ++other) {
        if (other == id || unconfigured.contains(other) || engine(id).find_peer(other)) {
            continue;
        }
        if (const outcome added = own.add_peer(other, between(id, other)); !added.ok) {
            fail_with(added.text);
            return;
        }
        for (volume_number volume = 0; volume < settings.each.volumes; ++volume) {
            options::disk_options given = own.settings().disk;
            given.fencing = settings.fencing;
            peer(id, other).change_volume_options(volume, given, other >= settings.disks);
        }
    }
}

bool mesh_world::replace_engine(unsigned id) {
    return nodes[id]->replace_engine({}, [this, id] {
        add_peers(id, size());
        for (auto& [volume, known] : holders_) {
            if (known.contains(id)) {
                known[id] = nodes[id]->incarnation(); // the disk has kept its cache
            }
        }
    });
}

void mesh_world::adjust(unsigned id, unsigned hosts) {
    node& own = *nodes[id];
    hosts = hosts != 0 ? hosts : size();
    if (!own.alive()) {
        own.start();
    }
    add_peers(id, hosts);
    if (!failure().empty()) {
        return;
    }
    unflushed_is_doubtful_ |= (lost_caches_ >> id & 1U) != 0;
    // Until a new Primary has served a request, a crash counts as one before its promotion.
    for (volume_number volume = 0; volume < models.size() && unflushed_is_doubtful_ &&
                                   promoted_last_ && completed_at_promotion_ == completed();
         ++volume) {
        unserved_.insert(volume);
    }
    // A Primary without a disk that has served nothing yet may still take this disk.
    if (unflushed_is_doubtful_ && promoted_last_ >= settings.disks &&
        completed_at_promotion_ == completed()) {
        std::ranges::for_each(models, &model::forget_unflushed);
    }
    for (volume_number volume = 0; volume < settings.each.volumes && id < settings.disks;
         ++volume) {
        if (settings.is_mixed && own.state(volume).disk == state::disk::diskless) {
            mark_as_mixed(own.metadata_at(volume));
        }
        if (!own.data_disk(volume).faults.hung) {
            await([&](const replica::on_outcome& done) { own.attach(volume, done); });
        }
    }
    for (unsigned other = 0; other < hosts; ++other) {
        if (other != id && !unconfigured.contains(other)) {
            connect(id, other);
        }
    }
}

// At the change of the role itself: the command ends later.
void mesh_world::note_promotion(unsigned id) {
    const bool was_primary = (primaries_ >> id & 1U) != 0;
    primaries_ = is_primary(id) ? primaries_ | 1U << id : primaries_ & ~(1U << id);
    forced_to_demote_ &= primaries_;
    if (was_primary || !is_primary(id)) {
        return;
    }
    promoted_last_ = id;
    completed_at_promotion_ = completed();
    unserved_.clear();
    for (volume_number volume = 0; volume < models.size() && unflushed_is_doubtful_; ++volume) {
        unserved_.insert(volume);
    }
}

// A new Primary may start from a crashed disk only if it reaches no disk that has kept its cache.
void mesh_world::excuse_lost_caches() {
    drop_lost_holders();
    std::erase_if(unserved_, [this](volume_number volume) {
        if (nodes[*promoted_last_]->alive() && reaches_holder(*promoted_last_, volume)) {
            return false;
        }
        models[volume].forget_unflushed();
        models[volume].doubt_open(true);
        return true;
    });
}

void mesh_world::note_holders(unsigned writer, volume_number volume) {
    const auto sees_peer = [&](unsigned id, unsigned other) {
        return link_state(id, other, volume) >= connection::connected;
    };
    auto& known = holders_[volume];
    if (writer == promoted_last_) {
        unserved_.erase(volume);
    }
    for (unsigned id = 0; id < settings.disks; ++id) {
        const bool is_synchronous =
            (settings.distant_protocol == options::protocol::c && !settings.protocol_changes) ||
            (id != settings.disks - 1 && writer != settings.disks - 1);
        if (nodes[id]->alive() && nodes[id]->state(volume).disk == state::disk::up_to_date &&
            (id == writer ||
             (is_synchronous && sees_peer(id, writer) && sees_peer(writer, id) &&
              peer(writer, id).state_of(volume).peer_disk == state::disk::up_to_date))) {
            known[id] = nodes[id]->incarnation();
        } else {
            known.erase(id);
        }
    }
}

static bool was_outdated_by_disconnect(const node& holder, volume_number volume) {
    return holder.state(volume).disk == state::disk::outdated &&
           std::ranges::any_of(holder.status().peers, [](const auto& each) {
               return each.connection <= connection::disconnecting ||
                      each.connection == connection::tear_down;
           });
}

// Unflushed writes are promised only while a node in sync keeps its cache. An Outdated disk or a
// sync target is therefore lost together with any holder, which may have been its source.
void mesh_world::drop_lost_holders() {
    for (auto& [volume, known] : holders_) {
        const auto is_lost = [this, volume = volume](const auto& each) {
            const node& holder = *nodes[each.first];
            return !holder.alive() || holder.incarnation() != each.second ||
                   holder.state(volume).disk < state::disk::inconsistent ||
                   was_outdated_by_disconnect(holder, volume);
        };
        const auto is_behind = [this, volume = volume](const auto& each) {
            const replica::volume_status now = nodes[each.first]->status().volumes[volume];
            return now.state.disk <= state::disk::outdated ||
                   std::ranges::any_of(now.at, [](const auto& there) {
                       return there.state.connection == connection::starting_sync_t;
                   });
        };
        if (std::erase_if(known, is_lost) != 0) {
            std::erase_if(known, is_behind);
        }
    }
}

bool mesh_world::reaches_holder(unsigned id, volume_number volume) {
    drop_lost_holders();
    return std::ranges::any_of(holders_[volume], [&](const auto& each) {
        return each.first == id || link_state(id, each.first, volume) >= connection::connected;
    });
}

void mesh_world::write_submitted(unsigned id, const client_request& write) {
    if (forwards(id)) {
        forwarded_.emplace(write.io.volume, write.tag);
    }
}

void mesh_world::write_succeeded(unsigned id, const client_request& write) {
    forwarded_.erase({write.io.volume, write.tag});
    if (!forwards(id)) {
        if (!may_be_early(id, write)) {
            check_others_cannot_go_on(id, write.io.volume);
        }
        note_holders(id, write.io.volume);
    }
}

void mesh_world::write_lost(unsigned /*id*/, volume_number volume, model::write_id write) {
    if (!forwarded_.contains({volume, write})) {
        models[volume].abandon(write);
    }
}

// A Primary goes on with a minority only if the others have left as Outdated, and have stayed so.
void mesh_world::check_others_cannot_go_on(unsigned writer, volume_number volume) {
    if (settings.each.resource.quorum != options::node_count::majority) {
        return;
    }
    unsigned apart = 0;
    bool one_is_good = false;
    for (unsigned id = 0; id < settings.disks; ++id) {
        if (id != writer && nodes[id]->alive() &&
            link_state(writer, id, volume) < connection::wf_report_params &&
            link_state(id, writer, volume) < connection::wf_report_params) {
            ++apart;
            one_is_good |= nodes[id]->state(volume).disk == state::disk::up_to_date &&
                           (!has_new_host || nodes[id]->status().volumes[volume].has_quorum);
        }
    }
    if (one_is_good && apart * 2 > settings.disks) {
        fail_with(fmt::format("node {} writes, and a majority could go on without it", writer));
    }
}

bool mesh_world::is_in_sync() const {
    for (unsigned id = 0; id < size(); ++id) {
        if (!nodes[id]->alive()) {
            continue;
        }
        for (const replica::volume_status& each : nodes[id]->status().volumes) {
            if (has_disk(id) && each.state.disk != state::disk::up_to_date) {
                return false;
            }
            for (unsigned other = 0; other < size(); ++other) {
                const auto known = find_peer(id, other);
                if (known && nodes[other]->alive() &&
                    (!sees_in_sync(id, other, each.volume) ||
                     each.at[*known].out_of_sync_kib != 0)) {
                    return false;
                }
            }
        }
    }
    return true;
}

void mesh_world::settle() {
    for (const auto& [volume, write] : std::exchange(forwarded_, {})) {
        models[volume].abandon(write);
    }
    const unsigned first = (*std::ranges::find_if(nodes, &node::alive))->side();
    for (volume_number volume = 0; volume < volumes(); ++volume) {
        if (unflushed_is_doubtful_ && !(promoted_last_ && is_primary(*promoted_last_)) &&
            !reaches_holder(first, volume)) {
            models[volume].forget_unflushed();
        }
    }
    check_converged(*this);
    lost_caches_ = 0;
    unserved_.clear();
    unflushed_is_doubtful_ = false;
}

} // namespace lockstep::simulation
