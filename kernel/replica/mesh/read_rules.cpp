#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_reads final : read_rules {
    void read_begins(app_request& read) const override { mesh::read_begins(read); }

    bool own_disk_has(const app_request& read) const override {
        return own_disk_is_in_step(*read.target);
    }

    peer_volume* peer_to_read_from(const volume& target) const override {
        return mesh::peer_to_read_from(target);
    }

    void no_source(app_request& read) const override { retry_read(read); }

    void read_locally(app_request& read) const override { read_ended(read); }

    void read_remotely(app_request& read) const override { read_ended(read); }

    void last_source_failed(app_request& read) const override { retry_read(read); }

    void peer_failed(app_request& read, peer_volume& there) const override {
        drop_member(there.own, bit_of(there));
        ++read.failures;
        retry_read(read);
    }
};

} // namespace

const read_rules& rules_for_reads() {
    static const mesh_reads rules;
    return rules;
}

} // namespace lockstep::replica::mesh
