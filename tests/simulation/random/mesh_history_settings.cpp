#include "mesh_history_settings.hpp"

#include "kernel/format/activity_log.hpp"

namespace lockstep::simulation {

static void vary(random_source& random, mesh_settings& made) {
    if (random.percent(50) && !made.is_mixed) {
        made.distant_protocol = random.percent(70) ? options::protocol::a : options::protocol::b;
        return;
    }
    made.fencing = random.percent(80) ? options::fencing::resource_and_stonith
                                      : options::fencing::resource_only;
    if (random.percent(30)) {
        made.each.resource.quorum = options::node_count::off;
    }
}

mesh_settings draw_mesh_settings(const run_options& options) {
    random_source random(~options.seed);
    mesh_settings made;
    made.verbose = options.verbose;
    made.is_mixed = options.mixed;
    constexpr std::array<std::pair<unsigned, unsigned>, 8> shapes{
        {{3, 0}, {3, 0}, {3, 0}, {2, 1}, {3, 1}, {4, 0}, {4, 1}, {5, 0}}};
    std::tie(made.disks, made.clients) = shapes.at(random.below(shapes.size()));
    node_settings& each = made.each;
    each.volumes = random.percent(20) ? 2 : 1;
    each.external_metadata = random.percent(20);
    each.device_sectors = 512;
    if (random.percent(3) || options.wide) {
        each.device_sectors = std::uint64_t{5} * format::al_extent_sectors;
        each.log_slots_max = 2; // so that the log forgets
        each.volumes = 1;
    } else if (random.percent(30)) {
        each.disk.resync_rate_kib = 500;
    }
    each.net.csums_alg = random.percent(20) ? "crc32c" : "";
    each.net.verify_alg = "crc32c";
    each.disk.read_balancing = random.percent(30) ? options::read_balancing::round_robin
                                                  : options::read_balancing::prefer_local;
    const auto policy = [&random] {
        return random.percent(50) ? options::on_no_data::io_error : options::on_no_data::suspend_io;
    };
    each.resource.on_no_quorum = policy();
    each.resource.on_no_data_accessible = policy();
    if (random.percent(50)) {
        each.resource.on_suspended_primary_outdated = options::on_outdated_primary::force_secondary;
    }
    if (random.percent(15)) {
        each.resource.quorum =
            random.percent(70) ? options::node_count::off : options::node_count::all;
    } else if (random.percent(15)) {
        each.resource.quorum_minimum_redundancy = options::node_count{2};
    }
    if (options.dense) {
        made.clients = made.disks < 5 ? 1 : 0;
        each.device_sectors = std::max<std::uint64_t>(each.device_sectors, 2 * dense_sectors);
    }
    if (options.varied) {
        vary(random, made);
    }
    if (options.protocols && made.fencing == options::fencing::dont_care) {
        made.protocol_changes = true;
    }
    if (options.primaries) {
        each.net.allow_two_primaries = true;
        each.resource.quorum = options::node_count::majority;
    }
    if (options.commits) {
        each.commit_pattern = 0;
    }
    if (options.large) {
        each.act_large(random);
    }
    if (options.pass_on) {
        each.disk.on_io_error = options::on_io_error::pass_on;
    }
    if (options.congested && made.fencing == options::fencing::dont_care) {
        made.distant_protocol = options::protocol::a;
        made.distant_congestion = options::on_congestion::pull_ahead;
        each.net.congestion_fill_sectors = 8 * static_cast<std::uint32_t>(random.between(6, 20));
    }
    each.net.write_back = options.write_back && !options.primaries;
    if (options.caches) {
        each.draw_caches(random);
    }
    return made;
}

} // namespace lockstep::simulation
