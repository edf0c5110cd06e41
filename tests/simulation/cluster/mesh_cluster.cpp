#include "mesh_cluster.hpp"

namespace lockstep::simulation {

static mesh_settings draw_hosts(const run_options& options) {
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
    if (options.partial) {
        made.each.net.timeout_ds = options::net_options().timeout_ds;
        made.each.net.ko_count = options::net_options().ko_count;
    }
    return made;
}

mesh_cluster::mesh_cluster(const run_options& options)
    : mesh_world(options.seed, draw_hosts(options)), group_(options.seed, size()),
      machines_(size()), daemons_(size()) {}

void mesh_cluster::begin() {
    group_.settle();
    arbiter::ledger& book = *group_.at(1).book;
    book.found_cluster(0xC1, 1);
    group_.settle();
    arbiter::vote_list all;
    for (unsigned id = 0; id < size(); ++id) {
        all[id + 1] = 1;
        adjust(id);
    }
    book.propose_cluster(arbiter::set_nodes{all});
    group_.settle();
    book.propose(mesh_daemon::resource, arbiter::create_resource{7});
    group_.settle();
    run_for(second);
    await([this](const replica::on_outcome& done) { engine(0).primary(true, done); });
}

void mesh_cluster::pass(instant time) {
    for (const instant end = events.now() + time; events.now() < end && failure().empty();
         run_for(20 * millisecond)) {
        for (auto steps = random.below(40); steps > 0 && group_.has_work(); --steps) {
            group_.step();
        }
        for (unsigned id = 0; id < size(); ++id) {
            if (daemons_[id]) {
                daemons_[id]->turn();
            }
            if (has_load_ && is_primary(id) && nodes[id]->requests_open() < 4 &&
                random.percent(10)) {
                submit(id, 0, random.percent(70) ? operation::write : operation::read,
                       8 * random.below(20), 8, true);
            }
        }
    }
}

void mesh_cluster::end_daemon(unsigned id) {
    if (daemons_[id]) {
        daemons_[id].reset();
        group_.crash(id + 1);
    }
}

void mesh_cluster::power_off(unsigned id) {
    end_daemon(id);
    machines_[id].services.run = false;
    if (nodes[id]->alive()) {
        nodes[id]->crash(random.percent(50));
        ++result_.crashes;
    }
}

void mesh_cluster::start_daemon(unsigned id) {
    if (!group_.at(id + 1).up()) {
        group_.start(id + 1);
    }
    if (!daemons_[id]) {
        daemons_[id] = std::make_unique<mesh_daemon>(static_cast<mesh_world&>(*this),
                                                     group_.at(id + 1), machines_[id]);
    }
}

} // namespace lockstep::simulation
