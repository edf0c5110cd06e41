// A resync from a DRBD 9.1 Primary, which cancels the requests for all that is near its writes.
#include "simulation/world/wiretap.hpp"

#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using replica::seconds;

namespace {

using wire::command;

// Node 0 lacks the first block, and has asked the Primary, node 2, for it.
struct busy_source : mesh_story {
    wiretap tap{*this, 0, 2};
    std::optional<wire::block_request> asked;

    explicit busy_source(std::uint32_t features = wire::feature::numbered &
                                                  ~wire::feature::resync_dagtag)
        : mesh_story(mixed()) {
        demote(0);
        assert_done(promote(2));
        kill(0);
        assert_true(write(2) == fate::done);
        between(0, 2).dialect.features = features;
        tap.rewrite = [this](wiretap::packet& each) {
            if (each.head.code == command::rs_data_request) {
                asked = each.as<wire::block_request>();
                each.bytes.clear();
            }
        };
        adjust(0);
        assert_true(run_until([this] { return asked.has_value(); }, seconds(5)));
    }

    void write_elsewhere() {
        submit(2, 0, operation::write, 72, 8, true);
        run_for(milliseconds(500));
        assert_int_equal(nodes[2]->requests_open(), 0);
    }

    void cancel() {
        assert_true(run_until([this] { return asked.has_value(); }, seconds(5)));
        const auto last = std::exchange(asked, {}).value_or(wire::block_request{});
        tap.say(command::rs_cancel, wire::block_ack{last.sector, last.block_id, last.size_bytes}, 0,
                channel::meta);
    }
    bool reads_when_cancelled() {
        const auto before = reads();
        cancel();
        run_for(milliseconds(50));
        return reads() > before;
    }
    std::size_t reads() const {
        return tap.said<wire::block_request>(command::data_request).size();
    }
    bool has_called_it_in_sync() const {
        return std::ranges::count(tap.said<wire::peers_in_sync>(command::peers_in_sync),
                                  wire::peers_in_sync{0, 5, 4096}) != 0;
    }
    void finish() {
        tap.rewrite = {};
        between(0, 2).break_connection();
        all_equal();
    }
};

void a_cancelled_block_is_read_once_a_peer_ack_has_covered_the_unknown_writes(void**) {
    busy_source it;
    assert_false(it.reads_when_cancelled());
    it.write_elsewhere();
    assert_true(it.reads_when_cancelled());
    assert_true(it.has_called_it_in_sync());
    it.finish();
}

void it_is_not_read_from_a_source_that_can_order_its_answers(void**) {
    busy_source it(wire::feature::numbered);
    it.write_elsewhere();
    assert_false(it.reads_when_cancelled());
}

void it_is_not_read_after_news_of_a_write_that_was_left_out(void**) {
    busy_source it;
    it.write_elsewhere();
    it.tap.say(command::out_of_sync, wire::block_range{0, 4096});
    assert_false(it.reads_when_cancelled());
}

void it_is_not_read_while_a_write_to_it_is_open(void**) {
    busy_source it;
    it.write_elsewhere();
    it.nodes[1]->data_disk(0).faults.hung = true;
    it.submit(2, 0, mesh_world::operation::write, 0, 1, true);
    it.run_for(milliseconds(50));
    assert_false(it.reads_when_cancelled());
}

void a_read_that_a_write_has_overtaken_does_not_count(void**) {
    busy_source it;
    it.write_elsewhere();
    it.cancel();
    it.submit(2, 0, mesh_world::operation::write, 0, 1, true);
    it.run_for(milliseconds(500));
    assert_int_equal(it.reads(), 1);
    assert_false(it.has_called_it_in_sync());
    assert_true(it.reads_when_cancelled());
    assert_true(it.has_called_it_in_sync());
    it.finish();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_cancelled_block_is_read_once_a_peer_ack_has_covered_the_unknown_writes),
        cmocka_unit_test(it_is_not_read_from_a_source_that_can_order_its_answers),
        cmocka_unit_test(it_is_not_read_after_news_of_a_write_that_was_left_out),
        cmocka_unit_test(it_is_not_read_while_a_write_to_it_is_open),
        cmocka_unit_test(a_read_that_a_write_has_overtaken_does_not_count),
    };
    return cmocka_run_group_tests_name("simulation_mixed_busy_source", tests, nullptr, nullptr);
}
