// Bitmaps that are larger than what may wait to be sent. The in-kernel DRBD reads each in one
// piece: see kernel/replica/core/peer/bitmap_exchange.hpp.
#include <optional>

#include "kernel/wire/header.hpp"
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using simulation::second;
using simulation::story;

constexpr simulation::instant microsecond = 1000;

// Reads the data channel of one side, whose bitmaps are plain, from between two packets on.
class bitmap_reader {
public:
    unsigned whole_bitmaps = 0;
    unsigned intruders = 0; // packets in the middle of a bitmap that are not of it

    bool is_in_bitmap() const { return reading_.has_value(); }

    void take(const std::vector<std::byte>& bytes) {
        wire::protocol rules;
        rules.version = 101;
        unread_.insert(unread_.end(), bytes.begin(), bytes.end());
        while (unread_.size() >= rules.header_bytes()) {
            const auto head = wire::decode_header(unread_, rules);
            assert_true(head.has_value());
            const std::size_t size = head->bytes() + head->length;
            if (unread_.size() < size) {
                return;
            }
            unread_.erase(unread_.begin(), unread_.begin() + static_cast<std::ptrdiff_t>(size));
            look_at(*head);
        }
    }

private:
    void look_at(const wire::header& head) {
        const bool is_bitmap = head.code == wire::command::bitmap;
        if (reading_ && (!is_bitmap || head.volume != *reading_)) {
            ++intruders;
        } else if (is_bitmap && head.length == 0) {
            reading_.reset();
            ++whole_bitmaps;
        } else if (is_bitmap) {
            reading_ = head.volume;
        }
    }

    std::vector<std::byte> unread_;
    std::optional<std::uint16_t> reading_; // the volume
};

// Two volumes of 32 GiB: each has a bitmap of 1 MiB.
struct large_pair : story {
    std::array<bitmap_reader, 2> from;

    explicit large_pair(bool peer_is_lockstep, options::protocol protocol = options::protocol::c)
        : story(settings(protocol)) {
        disconnect(b);
        net.dialect.marked = peer_is_lockstep;
        connect_both();
        converge();
    }

    static simulation::node_settings settings(options::protocol protocol) {
        auto made = small_pair();
        made.device_sectors = std::uint64_t{64} << 20U;
        made.volumes = 2;
        made.net.use_rle = false;
        made.net.protocol = protocol;
        return made;
    }

    void fall_behind(simulation::volume_number number) {
        const auto detached = await([&](replica::on_outcome done) {
            nodes[b]->machine().detach(number, false, std::move(done));
        });
        expect(detached.ok, "B detaches");
        write(a, number, 0, 8);
        wait_quiet();
        run_for(second);
    }
    void catch_up(simulation::volume_number number) {
        nodes[b]->attach(number, [](const replica::outcome&) {});
    }
    void listen() {
        net.tamper = [this](unsigned side, replica::channel which, std::vector<std::byte>& bytes) {
            if (which == replica::channel::data) {
                from.at(side).take(bytes);
            }
        };
    }
    void wait_for_middle(unsigned side) {
        wait([&] { return from.at(side).is_in_bitmap(); }, "a bitmap has begun");
    }
    void write_during_bitmap() {
        fall_behind(0);
        listen();
        catch_up(0);
        wait_for_middle(a);
        write(a, 0, 64, 8);
        write(a, 1, 64, 8);
        wait_quiet();
        converge();
    }
    void expect_in_one_piece(unsigned bitmaps) {
        for (const bitmap_reader& each : from) {
            assert_int_equal(each.intruders, 0);
            assert_int_equal(each.whole_bitmaps, bitmaps);
        }
        assert_int_equal(writes_failed, 0);
    }
};

void writes_wait_for_the_end_of_a_bitmap_to_an_in_kernel_peer(void**) {
    large_pair it(false);
    it.write_during_bitmap();
    it.expect_in_one_piece(1);
}

void to_a_peer_of_ours_they_do_not_wait(void**) {
    large_pair it(true);
    it.write_during_bitmap();
    assert_true(it.from[it.a].intruders > 0);
}

void the_bitmaps_of_two_volumes_do_not_mix(void**) {
    for (const simulation::volume_number first : {0, 1}) {
        large_pair it(false);
        it.fall_behind(0);
        it.fall_behind(1);
        it.net.faults.window_bytes = 4096; // one bitmap takes longer than an attach
        it.net.faults.delay_max = 2000 * microsecond;
        it.listen();
        it.catch_up(first);
        it.wait_for_middle(it.a);
        it.catch_up(1 - first);
        it.converge();
        it.expect_in_one_piece(2);
    }
}

void a_bitmap_that_is_given_up_ends_the_connection(void**) {
    large_pair it(false);
    it.fall_behind(0);
    it.listen();
    it.catch_up(0);
    it.wait_for_middle(it.b);
    it.nodes[it.b]->machine().detach(0, true, [](const replica::outcome&) {});
    it.wait([&] { return !it.net.connected(); }, "the connection ends", second);
    assert_int_equal(it.from[it.b].intruders, 0);
    it.net.tamper = nullptr;
    it.run_for(10 * second);
    it.expect(it.attach(it.b), "B has its disk again");
    it.converge();
}

void a_bitmap_is_sent_though_writes_hold_all_buffers(void**) {
    large_pair it(false, options::protocol::a);
    it.fall_behind(0);
    it.listen();
    it.catch_up(0);
    it.wait_for_middle(it.a);
    it.nodes[it.b]->data_disk(1).faults.hung = true;
    for (std::uint64_t mebibyte = 0; mebibyte < 4; ++mebibyte) {
        it.write(it.a, 1, mebibyte * 2048, 2048);
    }
    it.net.faults.data_cut_from[it.b] = true; // B's answer stands while the writes arrive
    it.run_for(second);
    it.net.faults.data_cut_from[it.b] = false;
    it.wait([&] { return it.from[it.b].whole_bitmaps == 1; }, "B has answered", 2 * second);
    it.nodes[it.b]->data_disk(1).unhang();
    it.converge();
    it.expect_in_one_piece(1);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(writes_wait_for_the_end_of_a_bitmap_to_an_in_kernel_peer),
        cmocka_unit_test(to_a_peer_of_ours_they_do_not_wait),
        cmocka_unit_test(the_bitmaps_of_two_volumes_do_not_mix),
        cmocka_unit_test(a_bitmap_that_is_given_up_ends_the_connection),
        cmocka_unit_test(a_bitmap_is_sent_though_writes_hold_all_buffers),
    };
    return cmocka_run_group_tests_name("large_bitmap", tests, nullptr, nullptr);
}
