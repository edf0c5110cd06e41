// What the rooms ask of the engine: the control server for disks, devices and addresses, the
// replica for front ends, clients and facts for its handlers.
#include <optional>
#include <utility>

#include "kernel/engine_process.hpp"
#include "kernel/state/fence_answer.hpp"

namespace lockstep::engine {

using host::log_severity;

// --- control::surroundings ---

void process::open_disk(replica::volume_number volume, const control::disk_place& place,
                        const options::disk_options& /*options*/, on_disk done) {
    host::disk_location location;
    location.data = place.backing_device;
    location.metadata = place.meta_device;
    location.where = place.where;
    location.index = place.index;
    ports_->faults().set_minor(volume, devices_[volume].minor);
    const std::string path = place.backing_device;
    ports_->disks().open(
        volume, location,
        [this, volume, path, done = std::move(done)](result<replica::disk_properties> opened) {
            if (opened) {
                devices_[volume].backing_device = path;
                front_ends_->set_backing_disk(volume, path);
            }
            done(std::move(opened));
        });
}

void process::close_disk(replica::volume_number volume) {
    ports_->disks().close(volume);
    disk_released(volume);
}

void process::await_closed_disk(replica::volume_number volume, std::function<void()> done) {
    ports_->disks().when_closed(volume, std::move(done));
}

void process::measure_disk(replica::volume_number volume, on_disk done) {
    done(ports_->disks().measure(volume));
}

std::uint64_t process::disk_silent_ms(replica::volume_number volume) const {
    return ports_->disks().silent_for(volume) / host::millisecond;
}

std::optional<bool> process::device_open(replica::volume_number volume) const {
    if (front_ends_ == nullptr || !front_ends_->in_use(volume)) {
        return false;
    }
    // Of a loop device the kernel does not tell who has it open.
    return front_ends_->clients(volume) > 0 ? std::optional<bool>(true) : std::nullopt;
}

void process::set_discard_granularity(replica::volume_number volume,
                                      std::optional<std::uint32_t> bytes) {
    volumes_->set_discard_granularity(volume, bytes);
    changed(); // the next engine needs it
}

void process::describe_device(control::volume_snapshot& into) const {
    auto facts = front_ends_->block_device(static_cast<replica::volume_number>(into.volume));
    into.front_end = std::move(facts.front_end);
    if (settings_.device_nodes) {
        into.chosen_front_end = settings_.device == device::device_choice::loop ? "loop" : "ublk";
    }
    into.device_outlives_engine = facts.outlives_engine;
    into.discard_granularity_bytes =
        volumes_->discard_granularity(static_cast<replica::volume_number>(into.volume));
    into.undo_file = ports_->disks().undo_file(static_cast<replica::volume_number>(into.volume));
    const auto probed = ports_->disks().probe(static_cast<replica::volume_number>(into.volume));
    into.disk_stalled_ms = probed.stalled_for / host::millisecond;
    into.disk_unreadable = probed.is_unreadable;
    into.disk_errors = ports_->disk_errors(static_cast<replica::volume_number>(into.volume));
    into.undo_kib_max = std::uint64_t{settings_.undo_mib} * 1024;
}

device::volume_names process::names_of(replica::volume_number volume) const {
    const device_of_volume& device = devices_.at(volume);
    device::volume_names names;
    names.volume = volume;
    names.minor = device.minor;
    names.by_res_has_volume = device.has_volume_in_name;
    names.is_permanent = replica_target_->look().is_drbd_9_mode;
    names.resource = settings_.resource;
    names.backing_disk = device.backing_device;
    return names;
}

void process::create_device(replica::volume_number volume, std::uint32_t minor, on_done done) {
    const std::string claim = "minor-" + std::to_string(minor);
    if (auto claimed = claims_.take(claim, 161); !claimed) {
        done(std::move(claimed));
        return;
    }
    if (auto linked = runtime_.link_minor(minor, settings_.resource); !linked) {
        claims_.release(claim);
        done(std::move(linked));
        return;
    }
    device_of_volume made;
    made.minor = minor;
    // by-res/RES for the one volume 0; by-res/RES/N as soon as there is any other.
    made.has_volume_in_name = settings_.always_use_vnr || volume != 0 || !devices_.empty();
    devices_[volume] = made;
    rename_by_volume([this, volume, minor, claim, done = std::move(done)] {
        front_ends_->configure(names_of(volume),
                               [this, volume, minor, claim, done](result<> configured) {
                                   if (!configured) {
                                       devices_.erase(volume);
                                       runtime_.unlink_minor(minor, settings_.resource);
                                       claims_.release(claim);
                                   }
                                   done(std::move(configured));
                               });
    });
}

// by-res/RES can be a link or a directory: with a second volume the first one's link moves.
void process::rename_by_volume(const std::function<void()>& then) {
    for (auto& [volume, device] : devices_) {
        if (devices_.size() < 2 || device.has_volume_in_name) {
            continue;
        }
        device.has_volume_in_name = true;
        front_ends_->name_by_volume(volume, [this, then](const result<>& how) {
            if (!how) {
                note(log_severity::warning, how.error().text());
            }
            then();
        });
        return;
    }
    then();
}

void process::remove_device(replica::volume_number volume, std::uint32_t minor, on_done done) {
    front_ends_->remove(volume, [this, volume, minor, done = std::move(done)](result<> removed) {
        if (removed) {
            devices_.erase(volume);
            volumes_->forget(volume);
            runtime_.unlink_minor(minor, settings_.resource);
            claims_.release("minor-" + std::to_string(minor));
        }
        done(std::move(removed));
    });
}

result<> process::set_addresses(replica::peer_id id, const std::string& local,
                                const std::string& peer) {
    clear_addresses(id);
    result<> set = add_path(id, local, peer);
    if (!set) {
        clear_addresses(id);
    }
    return set;
}

result<> process::add_path(replica::peer_id id, const std::string& local, const std::string& peer) {
    const auto ours = host::parse_socket_address(local);
    const auto theirs = host::parse_socket_address(peer);
    if (!ours || !theirs) {
        return tl::unexpected(!ours ? ours.error() : theirs.error());
    }
    const auto claim = [this, id](const std::string& key, int code) {
        return claims_.take(key, code).map([&] { claimed_addresses_.emplace(id, key); });
    };
    return claim("address-" + ours->text(), 102)
        .and_then([&] { return claim("peer-" + theirs->text(), 103); })
        .and_then([&] { return ports_->wire(id).add_path(*ours, *theirs); });
}

std::size_t process::path_in_use(replica::peer_id id) const {
    return ports_->wire(id).path_in_use();
}

void process::clear_addresses(replica::peer_id id) {
    ports_->wire(id).close();
    ports_->wire(id).clear_addresses();
    while (const auto taken = claimed_addresses_.extract(id)) {
        if (std::ranges::none_of(claimed_addresses_, [&](const auto& other) {
                return other.second == taken.mapped();
            })) {
            claims_.release(taken.mapped());
        }
    }
}

std::string process::link_obstacle(replica::peer_id id) const {
    return ports_->wire(id).obstacle();
}

std::string process::tls_failure(replica::peer_id id) const {
    return ports_->wire(id).tls_failure();
}

// --- host::port_hooks ---

void process::io_done(replica::io_request& request, int error) {
    device::finish(request, error);
}

bool process::in_use(replica::volume_number volume) {
    return front_ends_ != nullptr && front_ends_->in_use(volume);
}

void process::probe_device(replica::volume_number volume, std::uint64_t offset) {
    front_ends_->probe(volume, offset, [this, volume](device::probe_result found) {
        resource_->device_probed(volume, found.is_closed, found.bytes_read);
    });
}

void process::search_writer(replica::volume_number volume) {
    front_ends_->search_writer(volume, [this, volume](bool has_writer) {
        resource_->writer_searched(volume, has_writer);
    });
}

void process::size_changed(replica::volume_number /*volume*/) {
    if (volumes_ != nullptr) {
        volumes_->follow();
    }
}

// A peer's resize moves them too, and then no command of this node records the new place.
void process::metadata_moved(replica::volume_number volume) {
    const auto found = devices_.find(volume);
    if (found == devices_.end() || settings_.files_as_disks) {
        return;
    }
    host::keeper_call call;
    call.operation = "run-helper";
    call.arguments = {settings_.drbdsetup, "check-resize", std::to_string(found->second.minor),
                      "LOCKSTEP_RUNTIME_DIRECTORY=" + runtime_.root()};
    call.limit_ms = 60'000;
    keeper_->call(std::move(call), [this,
                                    minor = found->second.minor](const host::keeper_answer& got) {
        if (!got.ok() || got.values.size() < 2 || got.values[0] != "0" || !got.values[1].empty()) {
            log_->put(host::log_severity::warning,
                      "the new place of the metadata is not recorded; before the disk grows again, "
                      "run: drbdsetup check-resize " +
                          std::to_string(minor));
        }
    });
}

void process::role_changed() {
    if (volumes_ != nullptr) {
        volumes_->follow();
    }
}

void process::disk_released(replica::volume_number volume) {
    if (const auto found = devices_.find(volume); found != devices_.end()) {
        found->second.backing_device.clear();
        front_ends_->set_backing_disk(volume, {});
    }
    replica_target_->disk_released(volume);
}

void process::changed() {
    keep_recovery_note();
    if (server_ != nullptr) {
        server_->clients().changed();
        server_->expect_changes();
    }
}

std::optional<std::uint32_t> process::peer_of(const replica::helper_call& call) const {
    const replica::resource_status now = resource_->status();
    return call.peer || !now.is_mesh ? now.peers[call.peer.value_or(replica::only_peer)].node_id
                                     : std::nullopt;
}

host::helper_facts process::facts_for_helper(const replica::helper_call& call) {
    const replica::peer_id id = call.peer.value_or(replica::only_peer);
    host::helper_facts facts;
    for (const auto& [volume, device] : devices_) {
        facts.volumes.push_back({volume, device.minor, device.backing_device});
    }
    if (const auto& local = ports_->wire(id).local()) {
        facts.my_family = local->family;
        facts.my_address = local->host;
    }
    if (const auto& peer = ports_->wire(id).peer();
        peer && (peer_of(call) || !resource_->status().is_mesh)) {
        facts.peer_family = peer->family;
        facts.peer_address = peer->host;
    }
    const replica::resource_status now = resource_->status();
    state::connection connection = now.peers[id].connection;
    if (connection == state::connection::wf_report_params && !now.volumes.empty()) {
        connection = now.volumes.front().at[id].state.connection;
        for (const replica::volume_status& each : now.volumes) {
            connection = std::min(connection, each.at[id].state.connection);
        }
    }
    facts.connection = std::string(state::name(connection));
    facts.own_up_to_date = !now.volumes.empty();
    facts.peer_up_to_date = !now.volumes.empty();
    for (const replica::volume_status& each : now.volumes) {
        facts.own_up_to_date &= each.state.disk == state::disk::up_to_date;
        facts.peer_up_to_date &= each.at[id].state.peer_disk == state::disk::up_to_date;
    }
    if (const control::snapshot seen = replica_target_->look(); seen.numbered) {
        facts.node_ids = {seen.numbered->node_id, peer_of(call)};
    }
    return facts;
}

namespace {

std::optional<std::uint32_t> volume_of(const replica::helper_call& call) {
    return call.for_volume ? std::optional<std::uint32_t>(call.volume) : std::nullopt;
}

} // namespace

void process::helper_called(const replica::helper_call& call) {
    std::optional<std::uint32_t> minor;
    if (const auto found = devices_.find(call.volume); call.for_volume && found != devices_.end()) {
        minor = found->second.minor;
    }
    disk_call_ = call.reason == "peer-disk" ? call.id : disk_call_;
    if (server_ != nullptr) {
        server_->clients().set_disk_call(disk_call_);
        server_->clients().helper_called(call.name, call.id, volume_of(call), minor, peer_of(call));
    }
}

void process::helper_ended(const replica::helper_call& call, int exit_code) {
    if (call.name.starts_with("fence-") && !state::fence_answer_of(exit_code) &&
        target_ != nullptr) {
        target_->count_fence_peer_failure();
    }
    std::optional<std::uint32_t> minor;
    if (const auto found = devices_.find(call.volume); call.for_volume && found != devices_.end()) {
        minor = found->second.minor;
    }
    if (server_ != nullptr) {
        server_->clients().helper_ended(call.name, volume_of(call), minor, exit_code,
                                        peer_of(call));
    }
}

} // namespace lockstep::engine
