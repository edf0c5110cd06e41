#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

struct mesh_writes final : write_rules {
    bool fails_all(const volume& device) const override {
        return service_of(device) == service::fails;
    }

    bool takes_requests(const volume& device) const override {
        return led_set(device).service() == service::runs;
    }

    bool takes_new_requests(const volume& device) const override { return takes_requests(device); }

    bool forward(volume& device, io_request& request) const override {
        if (is_forwarder(device)) {
            node_of(device).forwarding.add(request);
        }
        return is_forwarder(device);
    }

    bool is_halted(const volume& device) const override {
        return device.state.suspended() || service_of(device) == service::waits;
    }

    std::uint32_t part_bytes_max(const volume& device, io_request::operation op) const override {
        return op == io_request::operation::write_zeroes ? protocol_of(device).zeroes_bytes_max()
                                                         : UINT32_MAX;
    }

    void start_flush(app_request& flush) const override { mesh::start_flush(flush); }
    void start_write(app_request& write) const override {
        node_of(*write.target).stream.start_write(write);
    }
    void local_part_ended(app_request& request) const override { mesh::check_complete(request); }
    void check_complete(app_request& request) const override { mesh::check_complete(request); }
    bool keeps_data(const app_request&) const override { return false; }

    void peer_missed_write(peer_volume& peer_device) const override {
        protocol_of(peer_device).peer_missed_write(peer_device);
    }

    void peer_answered(const app_request&, peer_volume& peer_device,
                       write_answer answer) const override {
        if (answer != write_answer::acknowledged) {
            drop_member(peer_device.own, bit_of(peer_device));
        }
    }

    void confirmed_stable(const app_request& youngest, peer& remote) const override {
        node_of(remote).stream.confirmed_stable(remote, youngest.position);
        remote.all.hurry_peers();
    }

    bool accept(peer_request& write) const override {
        return node_of(*write.target).open_writes.write_arrives(write);
    }

    write_protection protection_of(peer_request&) const override {
        return write_protection::activity_log;
    }
};

} // namespace

const write_rules& rules_for_writes = mesh_writes{};

} // namespace lockstep::replica::mesh
