#include "mesh_world.hpp"

#include <cstring>

#include <fmt/format.h>

#include "kernel/replica/api/timers.hpp"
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
    : settings(given), random(seed), models(given.each.volumes) {
    for (unsigned id = 0; id < size(); ++id) {
        node_settings own = settings.each;
        own.is_client = id >= settings.disks;
        node& made = *nodes.emplace_back(std::make_unique<node>(events, random, id, own));
        if (settings.verbose) {
            made.on_log = [this](unsigned who, std::string_view text) {
                say(fmt::format("n{} {}", who, text.substr(text.find_first_of("/:"))));
            };
        }
        made.on_changed = [this, id] {
            ++changes;
            note_promotion(id);
            excuse_lost_caches();
        };
        made.on_abandoned = [this](const client_request& lost) {
            if (lost.tag != 0) {
                abandon(lost);
            }
        };
        for (volume_number volume = 0; volume < own.volumes; ++volume) {
            create_metadata(made.metadata_at(volume));
            made.data_disk(volume).on_complaint = [this](const std::string& what) { fail(what); };
        }
        for (unsigned other = 0; other < id; ++other) {
            networks_[{other, id}] = std::make_unique<network>(events, random);
            between(other, id).dialect = {wire::numbered_version_max, wire::feature::numbered};
        }
    }
}

mesh_world::~mesh_world() {
    nodes.clear(); // before their networks
}

void mesh_world::say(const std::string& what) const {
    if (settings.verbose) {
        fmt::print("# {:9.4f} {}\n", static_cast<double>(events.now()) / 1e9, what);
    }
}

void mesh_world::fail(const std::string& what) {
    if (failure_.empty()) {
        failure_ = what;
        say("FAILED: " + what);
    }
}

bool mesh_world::run_until(const std::function<bool()>& condition, instant limit) {
    const instant end = events.now() + limit;
    while (failure_.empty() && !condition()) {
        node& first = **std::ranges::min_element(nodes, {}, &node::deadline);
        const instant due = first.deadline();
        if (std::min(due, events.next_time()) > end) {
            events.advance_to(end);
            return false;
        }
        if (due < events.next_time()) {
            events.advance_to(due);
            first.expire();
        } else {
            events.run_one();
        }
        for (const auto& each : nodes) {
            if (const char* const broken = each->broken_invariant()) {
                fail(fmt::format("node {} breaks an invariant: {}", each->side(), broken));
            }
        }
    }
    return failure_.empty();
}

outcome mesh_world::await(const std::function<void(replica::on_outcome)>& command) {
    const auto result = std::make_shared<std::optional<outcome>>();
    command([result](outcome end) { *result = std::move(end); });
    if (!run_until([&result] { return result->has_value(); }, replica::seconds(60))) {
        fail("a command does not end: " + describe());
    }
    return result->value_or(replica::refused(0, "no end", {}));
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
            fail(added.text);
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
    if (!failure_.empty()) {
        return;
    }
    unflushed_is_doubtful_ |= (lost_caches_ >> id & 1U) != 0;
    // Until a new Primary has served a request, a crash counts as one before its promotion.
    for (volume_number volume = 0; volume < models.size() && unflushed_is_doubtful_ &&
                                   promoted_last_ && completed_at_promotion_ == completed;
         ++volume) {
        unserved_.insert(volume);
    }
    // A Primary without a disk that has served nothing yet may still take this disk.
    if (unflushed_is_doubtful_ && promoted_last_ >= settings.disks &&
        completed_at_promotion_ == completed) {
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
    if (was_primary || !is_primary(id)) {
        return;
    }
    promoted_last_ = id;
    completed_at_promotion_ = completed;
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
        return engine(id).find_peer(other) &&
               peer(id, other).state_of(volume).connection >= connection::connected;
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
        return each.first == id ||
               (engine(id).find_peer(each.first) &&
                peer(id, each.first).state_of(volume).connection >= connection::connected);
    });
}

void mesh_world::cut_off(unsigned id, bool is_cut) {
    for (unsigned other = 0; other < size(); ++other) {
        if (other != id) {
            between(id, other).faults.cut = is_cut;
        }
    }
}

void mesh_world::submit(unsigned id, volume_number volume, operation op, std::uint64_t first,
                        std::uint64_t sectors, bool fua) {
    auto request = std::make_unique<client_request>();
    replica::io_request& io = request->io;
    io.op = op;
    io.volume = volume;
    io.offset = first * sector_bytes;
    io.size = static_cast<std::uint32_t>(sectors * sector_bytes);
    io.fua = fua;
    if (op == operation::read || op == operation::write) {
        io.buffer = nodes[id]->client_buffer(io.size);
        if (!io.buffer) {
            return;
        }
    }
    if (op != operation::read && op != operation::flush) {
        request->tag = models[volume].issue(id, first, sectors, op != operation::write);
        if (forwards(id)) {
            forwarded_.emplace(volume, request->tag);
        }
    }
    for (std::uint64_t at = 0; at < sectors && op == operation::write; ++at) {
        model::fill(request->tag, first + at, io.buffer.data() + at * sector_bytes);
    }
    request->done = [this, id, issued = models[volume].now()](
                        const client_request& done, int error) { ended(id, done, issued, error); };
    if (settings.verbose) {
        say(fmt::format("n{} /{} request {} (operation {}) {}+{}", id, volume, request->tag,
                        static_cast<int>(op), first, sectors));
    }
    nodes[id]->submit(std::move(request));
}

void mesh_world::abandon(const client_request& write) {
    if (!forwarded_.contains({write.io.volume, write.tag})) {
        models[write.io.volume].abandon(write.tag);
    }
}

void mesh_world::ended(unsigned id, const client_request& request, model::moment issued,
                       int error) {
    const replica::io_request& io = request.io;
    model& known = models[io.volume];
    ++(error == 0 ? completed : errors);
    if (settings.verbose) {
        say(fmt::format("n{} /{} request {} (operation {}) ends with {}", id, io.volume,
                        request.tag, static_cast<int>(io.op), error));
    }
    if (request.tag != 0) {
        if (error == 0) {
            forwarded_.erase({io.volume, request.tag});
        }
        // A discard may leave the blocks as they were.
        error == 0 && io.op != operation::discard
            ? known.acknowledge(request.tag, io.fua || forwards(id))
            : abandon(request);
        if (error == 0 && !forwards(id)) {
            check_others_cannot_go_on(id, io.volume);
            note_holders(id, io.volume);
        }
        if (error == 0 && on_written) {
            on_written(id);
        }
    } else if (error == 0 && io.op == operation::flush) {
        known.flushed(issued, id);
    } else if (error == 0) {
        if (const auto wrong = known.check(io.offset / sector_bytes, io.buffer.bytes(), issued);
            !wrong.empty()) {
            fail(fmt::format("node {} reads of volume {}: {}", id, io.volume, wrong));
        }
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
            peer(writer, id).state_of(volume).connection < connection::wf_report_params &&
            peer(id, writer).state_of(volume).connection < connection::wf_report_params) {
            ++apart;
            one_is_good |= nodes[id]->state(volume).disk == state::disk::up_to_date &&
                           (!has_new_host || nodes[id]->status().volumes[volume].has_quorum);
        }
    }
    if (one_is_good && apart * 2 > settings.disks) {
        fail(fmt::format("node {} writes, and a majority could go on without it", writer));
    }
}

bool mesh_world::is_in_sync() {
    for (unsigned id = 0; id < size(); ++id) {
        if (!nodes[id]->alive()) {
            continue;
        }
        for (const replica::volume_status& each : nodes[id]->status().volumes) {
            if (id < settings.disks && each.state.disk != state::disk::up_to_date) {
                return false;
            }
            for (unsigned other = 0; other < size(); ++other) {
                const auto known = engine(id).find_peer(other);
                if (!known || !nodes[other]->alive()) {
                    continue;
                }
                const replica::peer_volume_status& there = each.at[*known];
                if (there.state.connection != connection::connected || there.out_of_sync_kib != 0 ||
                    (other < settings.disks && there.state.peer_disk != state::disk::up_to_date)) {
                    return false;
                }
            }
        }
    }
    return true;
}

std::vector<std::byte> mesh_world::content(unsigned id, volume_number volume, std::uint64_t block) {
    std::vector<std::byte> bytes(4096);
    nodes[id]->data_disk(volume).read_now(block * bytes.size(), bytes);
    return bytes;
}

std::vector<std::uint64_t> mesh_world::touched_blocks(volume_number volume) const {
    std::vector<std::uint64_t> blocks;
    for (const std::uint64_t each : models[volume].touched()) {
        if (blocks.empty() || blocks.back() != each / 8) {
            blocks.push_back(each / 8);
        }
    }
    return blocks;
}

void mesh_world::compare_good_disks() {
    for (volume_number volume = 0; volume < settings.each.volumes; ++volume) {
        const auto blocks = touched_blocks(volume);
        for (const auto& entry : networks_) {
            const auto [one, other] = entry.first;
            if (!nodes[one]->alive() || !nodes[other]->alive() || !engine(one).find_peer(other)) {
                continue;
            }
            const state::volume_state now = peer(one, other).state_of(volume);
            // A Primary without a quorum, and who follows it, keep what they have for its users.
            const auto is_frozen = [&](unsigned id) {
                const auto follows = [&](unsigned each) {
                    return each == id ||
                           (engine(each).find_peer(id) &&
                            peer(each, id).state_of(volume).connection >= connection::connected);
                };
                return is_primary(id) && !nodes[id]->status().volumes[volume].has_quorum &&
                       (follows(entry.first.first) || follows(entry.first.second));
            };
            if (now.disk != state::disk::up_to_date || now.peer_disk != now.disk ||
                std::ranges::any_of(nodes, is_frozen, &node::side)) {
                continue;
            }
            for (const std::uint64_t block : blocks) {
                if (std::memcmp(content(one, volume, block).data(),
                                content(other, volume, block).data(), format::block_bytes) != 0) {
                    fail(fmt::format("the nodes {} and {} are UpToDate, and differ in volume {} "
                                     "from sector {} on",
                                     one, other, volume, block * 8));
                }
            }
        }
    }
}

void mesh_world::settle() {
    for (const auto& [volume, write] : std::exchange(forwarded_, {})) {
        models[volume].abandon(write);
    }
    compare_good_disks();
    const unsigned first = (*std::ranges::find_if(nodes, &node::alive))->side();
    for (volume_number volume = 0; volume < settings.each.volumes; ++volume) {
        if (unflushed_is_doubtful_ && !(promoted_last_ && is_primary(*promoted_last_)) &&
            !reaches_holder(first, volume)) {
            models[volume].forget_unflushed();
        }
        for (const std::uint64_t block : touched_blocks(volume)) {
            if (const auto wrong = models[volume].settle(block * 8, content(first, volume, block));
                !wrong.empty()) {
                fail(fmt::format("volume {}: {}", volume, wrong));
            }
        }
        models[volume].settled_all();
        for (auto& each : nodes) {
            each->data_disk(volume).write_back();
        }
    }
    lost_caches_ = 0;
    unserved_.clear();
    unflushed_is_doubtful_ = false;
}

std::string mesh_world::describe() {
    std::string text;
    for (const auto& each : nodes) {
        if (!each->alive()) {
            continue;
        }
        for (const replica::volume_status& own : each->status().volumes) {
            text += fmt::format("\n#   n{}/{} {} {}", each->side(), own.volume,
                                state::name(own.state.role), state::name(own.state.disk));
            for (const replica::peer_volume_status& there : own.at) {
                text += fmt::format(" [{} {} {}]", state::name(there.state.connection),
                                    state::name(there.state.peer_disk), there.out_of_sync_kib);
            }
            text += fmt::format(" open:{} {}", own.upper_pending, own.waiting_for);
        }
    }
    return text;
}

} // namespace lockstep::simulation
