// For a test of one mechanism of the replica: a resource around it, in a world that has a clock and
// nothing else.
//
// The test replaces a neighbour by defining its function, as in
//
//     void peer::drop_link(state::connection why, std::string_view) { dropped = why; }
//
// The mechanism's source is compiled into the test, and the linker prefers the test's definitions
// to the library's (a link seam). So the engine pays for no virtual call. What a header defines
// stays.
#pragma once

#include "kernel/replica/assembly.hpp"

namespace lockstep::replica {

struct empty_world final : ports, link_ports {
    instant time = seconds(1);

    instant now() const override { return time; }
    instant lease_time() const override { return time; }
    std::uint64_t unix_time() const override { return 0; }
    void save_before_overwriting(volume_number, std::uint64_t, const bitmap&) override {}
    std::uint64_t random_number() override { return time; }
    void submit(disk_request&) override {}
    void release_disk(volume_number) override {}
    std::optional<disk_properties> measure_disk(volume_number) override { return {}; }
    link_ports& link_to(peer_id) override { return *this; }
    void open_link(const options::net_options&) override {}
    void close_link() override {}
    void want_send(channel) override {}
    void want_receive(channel) override {}
    void io_done(io_request&, int) override {}
    bool in_use(volume_number) override { return false; }
    void size_changed(volume_number, std::uint64_t) override {}
    void role_changed(state::role) override {}
    void demote_by_force() override {}
    void probe_device(volume_number, std::uint64_t) override {}
    void search_writer(volume_number) override {}
    void drop_cache(volume_number) override {}
    bool minor_is_busy(std::uint32_t) override { return false; }
    void show_minor_busy(std::uint32_t, bool) override {}
    bool take_resync_turn(replica::volume_number, bool) override { return true; }
    void end_resync_turn(replica::volume_number) override {}
    void keep_note(const std::string&) override {}
    std::string kept_note() override { return {}; }
    void run_helper(const helper_call&) override {}
    void limit_helper(std::uint64_t) override {}
    void changed() override {}
    void log(log_level, std::string_view) override {}
};

// Its peer is connected.
struct lone_mechanism {
    static constexpr std::uint32_t read_lease_ms = 800;

    lone_mechanism() {
        peer.link.up = true;
        peer.link.rules.version = wire::version_max;
        peer.common.connection = state::connection::wf_report_params;
    }

    // Each timer runs at its own instant.
    void pass(instant time) {
        const instant end = world.time + time;
        while (all.clock.next() <= end) {
            world.time = all.clock.next();
            all.clock.run_one(world.time);
        }
        world.time = end;
    }

    alignas(buffer_pool::smallest) std::array<std::byte, buffer_pool::smallest> arena{};
    buffer_pool buffers{arena};
    empty_world world;
    assembly all{"r0", world, {buffers, 8, 8}, {}, read_lease_ms};
    replica::peer& peer = *all.peers.front();
};

} // namespace lockstep::replica
