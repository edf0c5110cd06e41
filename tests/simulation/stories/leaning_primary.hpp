// A pair whose Primary waits for its peer when it has no good disk itself.
#pragma once

#include "story.hpp"

namespace lockstep::simulation {

inline node_settings settings_with(options::protocol wanted, options::on_io_error policy) {
    auto settings = story::small_pair();
    settings.external_metadata = true;
    settings.net.verify_alg = "crc32c";
    settings.net.protocol = wanted;
    settings.disk.on_io_error = policy;
    settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
    return settings;
}

struct leaning_primary : story {
    explicit leaning_primary(options::protocol wanted = options::protocol::c,
                             options::on_io_error policy = options::on_io_error::detach)
        : story(settings_with(wanted, policy)) {}

    void lose_disk() {
        await([&](replica::on_outcome done) {
            nodes[a]->machine().detach(0, false, std::move(done));
        });
        expect(disk_of(a) == state::disk::diskless, "A has no disk");
    }
    void peer_loses_power() {
        nodes[b]->crash(false);
        run_for(second);
        nodes[b]->start();
        expect(attach(b), "B is back");
        connect_both();
    }
    void fua_waits_for_the_peers_disk() {
        auto& peers_disk = nodes[b]->data_disk(0);
        peers_disk.faults.hung = true;
        write(a, 0, 64, 8, true);
        run_for(second);
        expect(!quiet(), "it waits for the peer's disk");
        peers_disk.unhang();
        wait_quiet();
        assert_int_equal(writes_failed, 0);
    }
};

} // namespace lockstep::simulation
