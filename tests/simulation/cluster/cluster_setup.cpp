#include "simulation/cluster/cluster_setup.hpp"

namespace lockstep::simulation {

pair_world& prepare_for_cluster(pair_world& engines) {
    for (auto& each : engines.nodes) {
        for (volume_number volume = 0; volume < engines.volumes(); ++volume) {
            create_metadata_in_sync(each->metadata_at(volume), 0x1234567812345678U);
        }
    }
    return engines;
}

mesh_world& prepare_for_cluster(mesh_world& engines) {
    for (unsigned id = 0; id < engines.size(); ++id) {
        engines.adjust(id);
    }
    engines.run_for(second);
    engines.await([&](const auto& done) { engines.engine(0).primary(true, done); });
    return engines;
}

mesh_settings draw_mesh_for_cluster(const run_options& options) {
    random_source random(~options.seed);
    mesh_settings made;
    made.verbose = options.verbose;
    made.disks = static_cast<unsigned>(random.between(2, 5));
    made.clients = made.disks == 2 || (made.disks == 4 && random.percent(50)) ? 1 : 0;
    if (random.percent(50)) {
        made.each.resource.on_no_quorum = options::on_no_data::io_error;
    }
    if (random.percent(50)) {
        made.each.resource.on_suspended_primary_outdated =
            options::on_outdated_primary::force_secondary;
    }
    made.each.net.write_back = options.write_back;
    if (options.caches) {
        made.each.draw_caches(random);
    }
    if (options.partial) {
        made.each.net.timeout_ds = options::net_options().timeout_ds;
        made.each.net.ko_count = options::net_options().ko_count;
    }
    return made;
}

} // namespace lockstep::simulation
