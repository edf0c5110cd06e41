#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_writes final : write_rules {
    bool fails_all(const volume& target) const override {
        return state_of(target).office.service == service::fails;
    }

    bool takes_requests(const volume& target) const override {
        return state_of(target).office.service == service::runs;
    }

    bool takes_new_requests(const volume& target) const override { return takes_requests(target); }

    bool forward(volume& target, io_request& request) const override {
        if (forwards(*target.owner)) {
            mesh::forward(*target.owner, request);
        }
        return forwards(*target.owner);
    }

    bool is_halted(const volume& target) const override {
        return target.state.suspended() || state_of(target).office.service == service::waits;
    }

    // A DRBD 9 peer may need zeroes as data.
    std::uint32_t part_bytes_max(const volume& target, io_request::operation op) const override {
        return op == io_request::operation::write_zeroes && is_mixed(*target.owner) ? max_io_bytes
                                                                                    : UINT32_MAX;
    }

    void start_flush(app_request& flush) const override { mesh::start_flush(flush); }

    void start_write(app_request& write) const override { mesh::start_write(write); }

    void local_part_ended(app_request& request) const override { mesh::check_complete(request); }

    void check_complete(app_request& request) const override { mesh::check_complete(request); }

    bool keeps_data(const app_request&) const override { return false; }

    void peer_missed_write(peer_volume& there) const override {
        state_of(there).mixed.is_even = false; // or the mark would be cleared again
    }

    void peer_answered(const app_request&, peer_volume& there, write_answer answer) const override {
        if (answer != write_answer::acknowledged) {
            drop_member(there.own, bit_of(there));
        }
    }

    void confirmed_stable(const app_request& youngest, peer& by) const override {
        state_of(by).stable_through = youngest.position;
        by.all.hurry_peers();
    }

    bool accept(peer_request& write) const override {
        return write.is_counted = write_arrives(write);
    }

    write_protection protection_of(peer_request&) const override {
        return write_protection::activity_log;
    }
};

} // namespace

const write_rules& rules_for_writes() {
    static const mesh_writes rules;
    return rules;
}

} // namespace lockstep::replica::mesh
