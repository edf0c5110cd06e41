#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_writes final : write_rules {
    bool fails_all(const volume& target) const override {
        return target.mesh->office.service == service::fails;
    }

    bool takes_requests(const volume& target) const override {
        return target.mesh->office.service == service::runs;
    }

    bool takes_new_requests(const volume& target) const override { return takes_requests(target); }

    bool forward(volume& target, io_request& request) const override {
        if (target.owner->forwards()) {
            mesh::forward(*target.owner, request);
        }
        return target.owner->forwards();
    }

    bool is_halted(const volume& target) const override {
        return target.state.suspended() || target.mesh->office.service == service::waits;
    }

    // A DRBD 9 peer may need zeroes as data.
    std::uint32_t part_bytes_max(const volume& target, io_request::operation op) const override {
        return op == io_request::operation::write_zeroes && target.owner->is_mixed() ? max_io_bytes
                                                                                     : UINT32_MAX;
    }

    bool own_disk_counts(const volume& target) const override {
        return own_disk_is_in_step(target);
    }

    void start_flush(app_request& flush) const override { mesh::start_flush(flush); }

    void start_write(app_request& write) const override { mesh::start_write(write); }

    void local_part_ended(app_request& request) const override { mesh::check_complete(request); }

    void check_complete(app_request& request) const override { mesh::check_complete(request); }

    bool keeps_data(const app_request&) const override { return false; }

    void peer_missed_write(peer_volume& there) const override {
        there.mesh->mixed.is_even = false; // or the mark would be cleared again
    }

    void peer_refused(const app_request&, peer_volume& there, bool) const override {
        drop_member(there.own, bit_of(there));
    }

    void confirmed_stable(const app_request& youngest, peer& by) const override {
        by.mesh->stable_through = youngest.position;
        by.all.hurry_peers();
    }

    bool accept(peer_request& write) const override { return write_arrives(write); }

    void write_skipped(peer& from, std::uint64_t sectors) const override {
        from.mesh->received_through += sectors;
    }
};

} // namespace

const write_rules& rules_for_writes() {
    static const mesh_writes rules;
    return rules;
}

} // namespace lockstep::replica::mesh
