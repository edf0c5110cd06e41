#include "kernel/replica/resource.hpp"

#include "kernel/replica/assembly.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

resource::resource(std::string name, ports& ports, memory_pools memory,
                   const options::resource_options& options, std::uint32_t read_lease_ms)
    : parts_(std::make_unique<assembly>(std::move(name), ports, memory, options, read_lease_ms)) {}

resource::~resource() = default;

peer_handle resource::peer(peer_id id) {
    LOCKSTEP_CHECK(static_cast<std::size_t>(id) < parts_->peers.size());
    return peer_handle(*parts_->peers[static_cast<std::size_t>(id)]);
}

void resource::rename(std::string name) {
    parts_->name = std::move(name);
}

void resource::disk_done(disk_request& request, int error) {
    local_disk::finish(request, error);
    parts_->settle();
}

state::copy_status resource::copy() const {
    return parts_->rollback.status();
}

void resource::rollback_failed(volume_number number) {
    if (parts_->find(number) != nullptr) {
        parts_->rollback.saving_failed();
    }
    parts_->settle();
}

void resource::helper_done(std::uint64_t id, int exit_code) {
    parts_->helpers.finished(id, exit_code);
    parts_->settle();
}

void resource::repeat_failed_fencing() {
    parts_->plane->commands.repeat_failed_fencing(*parts_);
    parts_->settle();
}

instant resource::next_deadline() const {
    return parts_->clock.next();
}

void resource::expire() {
    while (parts_->clock.run_one(parts_->now())) {
        parts_->settle();
    }
}

void resource::memory_has_grown() {
    for (auto& [number, each] : parts_->volumes) {
        each->retry_pump = true;
    }
    parts_->settle();
}

void resource::submit(io_request& request) {
    parts_->resource_options.auto_promote ? parts_->access.submit(request)
                                          : parts_->writes.submit(request);
    parts_->settle();
}

void resource::device_probed(volume_number number, bool is_closed, std::uint64_t bytes_read) {
    if (volume* const target = parts_->find(number)) {
        parts_->access.openers().probe_ended(*target, is_closed, bytes_read);
    }
    parts_->settle();
}

void resource::writer_searched(volume_number number, bool has_writer) {
    if (volume* const target = parts_->find(number)) {
        parts_->access.openers().search_ended(*target, has_writer);
    }
    parts_->settle();
}

void resource::device_removed(volume_number number) {
    if (volume* const target = parts_->find(number)) {
        parts_->access.device_removed(*target);
    }
    parts_->settle();
}

void resource::check_openers(std::function<void()> done, bool asks_peers) {
    parts_->access.check_openers(std::move(done), asks_peers);
    parts_->settle();
}

const char* resource::broken_invariant() const {
    return parts_->plane->broken_invariant();
}

bool resource::awaits_peer_size(std::uint32_t minor) const {
    return parts_->pair() != nullptr && any_volume(*parts_, [minor](const volume& each) {
               return each.minor == minor && notes(at_peer(each)).size_asked;
           });
}

} // namespace lockstep::replica
