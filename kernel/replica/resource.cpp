#include "kernel/replica/resource.hpp"

#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/invariants.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/invariants.hpp"
#include "kernel/replica/status_view.hpp"

namespace lockstep::replica {

resource::resource(std::string name, ports& ports, memory_pools memory,
                   const options::resource_options& options, std::uint32_t read_lease_ms)
    : machinery_(
          std::make_unique<machinery>(std::move(name), ports, memory, options, read_lease_ms)) {}

resource::~resource() = default;

peer_handle resource::peer(peer_id id) {
    LOCKSTEP_CHECK(static_cast<std::size_t>(id) < machinery_->peers.size());
    return peer_handle(*machinery_->peers[static_cast<std::size_t>(id)]);
}

void resource::rename(std::string name) {
    machinery_->name = std::move(name);
}

void resource::disk_done(disk_request& request, int error) {
    local_disk::finish(request, error);
    machinery_->settle();
}

void resource::helper_done(std::uint64_t id, int exit_code) {
    machinery_->helpers.finished(id, exit_code);
    machinery_->settle();
}

void resource::repeat_failed_fencing() {
    if (machinery_->mesh) {
        machinery_->mesh->fence.repeat_at = 0;
        machinery_->mesh->is_due = true;
    } else {
        machinery_->pair->fencing.repeat_failed();
    }
    machinery_->settle();
}

instant resource::next_deadline() const {
    return machinery_->clock.next();
}

void resource::expire() {
    while (machinery_->clock.run_one(machinery_->now())) {
        machinery_->settle();
    }
}

void resource::submit(io_request& request) {
    machinery_->resource_options.auto_promote ? machinery_->access.submit(request)
                                              : machinery_->writes.submit(request);
    machinery_->settle();
}

void resource::device_probed(volume_number number, bool is_closed, std::uint64_t bytes_read) {
    if (volume* const target = machinery_->find(number)) {
        machinery_->access.openers().probe_ended(*target, is_closed, bytes_read);
    }
    machinery_->settle();
}

void resource::writer_searched(volume_number number, bool has_writer) {
    if (volume* const target = machinery_->find(number)) {
        machinery_->access.openers().search_ended(*target, has_writer);
    }
    machinery_->settle();
}

void resource::device_removed(volume_number number) {
    if (volume* const target = machinery_->find(number)) {
        machinery_->access.device_removed(*target);
    }
    machinery_->settle();
}

void resource::check_openers(std::function<void()> done, bool asks_peers) {
    machinery_->access.check_openers(std::move(done), asks_peers);
    machinery_->settle();
}

resource_status resource::status() const {
    return view_status(*machinery_);
}

const char* resource::broken_invariant() const {
    return machinery_->mesh ? mesh::broken_invariant(*machinery_)
                            : pair::broken_invariant(*machinery_);
}

bool resource::awaits_peer_size(std::uint32_t minor) const {
    for (const auto& [number, each] : machinery_->volumes) {
        if (each->minor == minor) {
            return each->at_peer.pair && each->at_peer.pair->size_asked;
        }
    }
    return false;
}

} // namespace lockstep::replica
