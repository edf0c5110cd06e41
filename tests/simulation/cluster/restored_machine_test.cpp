// A machine returns with an old state directory and an old disk: from an image, or after it was
// replaced. No node may then serve without an acknowledged write.
#include <memory>

#include "simulation/cluster/cluster_setup.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

constexpr node_id alpha = 1;
constexpr node_id beta = 2;
constexpr node_id third = 3;
constexpr std::uint64_t seeds = 10;
// It outlasts each wait of the daemons.
constexpr instant long_time = 200 * second;

enum class shape : std::uint8_t { voter, quorum_device, tie_breaker, three_replicas };

std::unique_ptr<world> engines_for(shape form, std::uint64_t seed) {
    if (form == shape::tie_breaker || form == shape::three_replicas) {
        mesh_settings settings;
        settings.clients = form == shape::tie_breaker ? 1 : 0;
        settings.disks = 3 - settings.clients;
        auto made = std::make_unique<mesh_world>(seed, settings);
        prepare_for_cluster(*made);
        return made;
    }
    node_settings settings;
    settings.device_sectors = 2048;
    settings.net.protocol = options::protocol::c;
    settings.disk.fencing = options::fencing::resource_and_stonith;
    auto made = std::make_unique<pair_world>(seed, settings);
    prepare_for_cluster(*made).models[0].zeroes_before(made->nodes[0]->data_sectors(0));
    return made;
}

struct site {
    site(shape form, std::uint64_t seed)
        : engines(engines_for(form, seed)),
          nodes(*engines, seed,
                {{.places = true, .quorum_device = form == shape::quorum_device},
                 form == shape::quorum_device ? 2U : 3U}) {
        come_to_rest();
        write();
    }

    node_id primary() {
        for (node_id id = 1; id <= nodes.size(); ++id) {
            if (nodes.is_primary(id) && !nodes.engine(id)->state().suspended()) {
                return id;
            }
        }
        return 0;
    }
    void pass(instant time) {
        engines->run_for(time);
        assert_string_equal(engines->failure().c_str(), "");
    }
    void until(const std::function<bool()>& condition) {
        if (!engines->run_until(condition, long_time)) {
            fail_msg("%s %s", engines->failure().c_str(), nodes.describe().c_str());
        }
    }
    void come_to_rest() {
        until([this] { return primary() != 0 && engines->is_in_sync() && nodes.is_whole(); });
        pass(10 * second);
    }
    void move_to(node_id id) {
        nodes.at(id).evict(id);
        until([&] { return primary() == id; });
        come_to_rest();
    }
    // The world's model checks what each read returns.
    void access(world::operation what) {
        until([this] { return primary() != 0; });
        engines->submit(primary() - 1, 0, what, 0, 8, what == world::operation::write);
        until([this] { return engines->quiet(); });
        assert_int_equal(engines->errors(), 0);
        pass(5 * second);
    }
    void write() { access(world::operation::write); }
    void read() { access(world::operation::read); }
    void go_on_without(node_id id) {
        nodes.power_off(id);
        until([&] { return primary() != 0 && !nodes.record().in_sync.contains(id); });
        write();
    }
    // Returns the machine that was there.
    cluster::machine_image exchange(node_id id, const cluster::machine_image& other) {
        nodes.power_off(id);
        pass(5 * second);
        cluster::machine_image before = nodes.image_of(id);
        nodes.restore(id, other);
        return before;
    }
    void expect_no_promotion(const node_set& of, instant time = long_time) {
        const auto is_promoted = [&] {
            return std::ranges::any_of(of, [this](node_id id) { return nodes.is_primary(id); });
        };
        if (engines->run_until(is_promoted, time)) {
            fail_msg("a node serves without an acknowledged write: %s", nodes.describe().c_str());
        }
        assert_string_equal(engines->failure().c_str(), "");
    }
    // The engines of a pair may not know which of the two disks is the older one.
    void repair_split_brain(node_id stale) {
        pass(20 * second);
        if (nodes.at(stale).explain().word == "split-brain") {
            nodes.engine(stale)->connect(true);
            nodes.engine(3 - stale)->connect();
        }
    }
    // The old beta takes the place of the only current one, and alpha returns.
    void expect_that_only_the_current_beta_serves(const cluster::machine_image& old) {
        const cluster::machine_image current = exchange(beta, old);
        nodes.power_on(beta);
        expect_no_promotion({alpha, beta}, 20 * second);
        nodes.power_on(alpha);
        expect_no_promotion({alpha, beta});
        assert_string_equal(nodes.at(alpha).explain().word.c_str(), "current-copy-lost");

        exchange(beta, current);
        nodes.power_on(beta);
        until([this] { return nodes.is_whole(); });
        pass(10 * second);
        nodes.at(beta).ask({daemon::verb::create, daemon_process::resource_name, "n2"});
        read();
        repair_split_brain(alpha);
        come_to_rest();
        read();
    }

    std::unique_ptr<world> engines;
    cluster nodes;
};

void for_each_seed(shape form, void (*story)(site&)) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        site it(form, seed);
        story(it);
    }
}

void a_replaced_machine_is_not_taken_for_its_successor(void**) {
    for_each_seed(shape::voter, [](site& it) {
        it.go_on_without(beta);
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.nodes.replace_machine(beta);
        it.nodes.power_on(beta);
        it.come_to_rest();
        it.move_to(beta);
        it.go_on_without(alpha);
        it.expect_that_only_the_current_beta_serves(old);
    });
}

void restore_the_only_current_node(site& it) {
    const cluster::machine_image old = it.nodes.image_of(beta);
    it.go_on_without(alpha);
    it.expect_that_only_the_current_beta_serves(old);
}

void an_old_image_is_not_current_beside_a_voter(void**) {
    for_each_seed(shape::voter, restore_the_only_current_node);
}

void an_old_image_is_not_current_beside_a_tie_breaker(void**) {
    for_each_seed(shape::tie_breaker, [](site& it) {
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.go_on_without(alpha);
        it.exchange(beta, old);
        it.nodes.power_on(beta);
        it.pass(20 * second);
        it.engines->cut_off(third - 1, true);
        it.nodes.power_on(alpha);
        it.expect_no_promotion({alpha, beta});
    });
}

void an_image_of_the_present_view_is_recognized_too(void**) {
    for_each_seed(shape::voter, [](site& it) {
        it.move_to(beta);
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.engines->cut_off(alpha - 1, true);
        it.until([&] { return it.nodes.record().in_sync == node_set{beta}; });
        it.write();
        it.nodes.power_off(alpha);
        it.nodes.power_off(beta);
        it.engines->cut_off(alpha - 1, false);
        it.expect_that_only_the_current_beta_serves(old);
    });
}

void an_old_image_and_a_stale_replica_do_not_outvote_the_current_one(void**) {
    for_each_seed(shape::three_replicas, [](site& it) {
        it.move_to(beta);
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.go_on_without(alpha);
        it.exchange(beta, old);
        it.engines->cut_off(third - 1, true);
        it.nodes.power_on(beta);
        it.pass(5 * second);
        it.nodes.power_on(alpha);
        it.expect_no_promotion({alpha, beta});
        it.engines->cut_off(third - 1, false);
        it.come_to_rest();
        it.read();
    });
}

void nor_while_the_daemon_of_the_old_image_is_down(void**) {
    for_each_seed(shape::three_replicas, [](site& it) {
        it.move_to(beta);
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.go_on_without(alpha);
        it.exchange(beta, old);
        it.engines->cut_off(third - 1, true);
        it.nodes.power_on(beta);
        it.pass(5 * second);
        it.nodes.kill_daemon(beta);
        it.nodes.power_on(alpha);
        it.expect_no_promotion({alpha, beta});
    });
}

void a_restored_standby_returns_without_an_administrator(void**) {
    for (const shape form : {shape::voter, shape::quorum_device, shape::three_replicas}) {
        for_each_seed(form, [](site& it) {
            const cluster::machine_image old = it.nodes.image_of(beta);
            it.move_to(beta);
            it.write();
            it.move_to(alpha);
            it.exchange(beta, old);
            it.write();
            it.nodes.power_on(beta);
            it.come_to_rest();
            it.go_on_without(alpha);
            it.read();
        });
    }
}

void one_of_two_nodes_is_not_believed_with_an_old_image(void**) {
    for_each_seed(shape::quorum_device, [](site& it) {
        const cluster::machine_image old = it.nodes.image_of(beta);
        it.go_on_without(beta);
        it.nodes.power_on(beta);
        it.come_to_rest();
        it.go_on_without(alpha);
        it.exchange(beta, old);
        it.nodes.power_on(beta);
        it.nodes.power_on(alpha);
        it.expect_no_promotion({alpha, beta});
    });
}

// beta is off, and has an image from when it served alone. Now alpha does.
void restore_an_ended_right(site& it) {
    it.go_on_without(alpha);
    const cluster::machine_image old = it.nodes.image_of(beta);
    it.nodes.power_on(alpha);
    it.come_to_rest();
    it.go_on_without(beta);
    it.exchange(beta, old);
}

void a_restored_right_waits_for_the_cable(void**) {
    for_each_seed(shape::quorum_device, [](site& it) {
        restore_an_ended_right(it);
        it.nodes.plug_cable(beta, false);
        it.nodes.power_on(beta);
        it.expect_no_promotion({beta});
        it.nodes.plug_cable(beta, true);
        it.expect_no_promotion({beta});
        it.repair_split_brain(beta);
        it.come_to_rest();
        it.read();
    });
}

void a_restored_right_is_not_used_against_the_quorum_device(void**) {
    for_each_seed(shape::quorum_device, [](site& it) {
        restore_an_ended_right(it);
        it.nodes.split({{beta, 1}});
        it.engines->cut_off(beta - 1, true);
        it.nodes.power_on(beta);
        it.expect_no_promotion({beta});
        it.nodes.power_off(alpha); // the device now votes for beta
        it.expect_no_promotion({beta});
    });
}

void a_true_survivor_serves_again_after_its_reboot(void**) {
    for_each_seed(shape::quorum_device, [](site& it) {
        it.go_on_without(alpha);
        it.nodes.kill_daemon(beta);
        it.nodes.start_daemon(beta);
        it.pass(second);
        assert_true(it.nodes.at(beta).book()->open());
        it.nodes.power_off(beta);
        it.nodes.power_on(beta);
        it.read();
    });
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_replaced_machine_is_not_taken_for_its_successor),
        cmocka_unit_test(an_old_image_is_not_current_beside_a_voter),
        cmocka_unit_test(an_old_image_is_not_current_beside_a_tie_breaker),
        cmocka_unit_test(an_image_of_the_present_view_is_recognized_too),
        cmocka_unit_test(an_old_image_and_a_stale_replica_do_not_outvote_the_current_one),
        cmocka_unit_test(nor_while_the_daemon_of_the_old_image_is_down),
        cmocka_unit_test(a_restored_standby_returns_without_an_administrator),
        cmocka_unit_test(one_of_two_nodes_is_not_believed_with_an_old_image),
        cmocka_unit_test(a_restored_right_waits_for_the_cable),
        cmocka_unit_test(a_restored_right_is_not_used_against_the_quorum_device),
        cmocka_unit_test(a_true_survivor_serves_again_after_its_reboot),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
