// The filters of a link, between a user with a stream of bytes and a slow socket.
#include <algorithm>
#include <random>
#include <vector>

#include "kernel/host/link_compression.hpp"
#include "kernel/host/link_digests.hpp"
#include "kernel/host/send_buffer.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::host;
using replica::channel;
using bytes = std::vector<std::byte>;

constexpr std::size_t mib = 1 << 20;

bytes stream_of(std::size_t size, unsigned values) {
    std::mt19937 random(values);
    bytes made(size);
    std::ranges::generate(made, [&] { return static_cast<std::byte>(random() % values); });
    return made;
}

struct user final : link_user {
    void link_established(bool) override {}
    void link_lost(channel, int) override { is_lost = true; }
    std::size_t receive(channel, const_byte_span some) override {
        some = some.first(std::min({some.size(), takes_at_once, stops_at - received.size()}));
        received.insert(received.end(), some.begin(), some.end());
        return some.size();
    }
    byte_span receive_target(channel) override { return {}; }
    void received_in_place(channel, std::size_t) override {}
    std::size_t gather(channel, std::span<replica::output_segment> segments) override {
        segments[0] = {stream.data() + done, std::min(stream.size() - done, offers_at_once)};
        return done < stream.size() ? 1 : 0;
    }
    void sent(channel, std::size_t count) override { done += count; }

    bytes stream;
    std::size_t done = 0;
    std::size_t offers_at_once = 50'000;
    bytes received;
    std::size_t takes_at_once = 30'000;
    std::size_t stops_at = SIZE_MAX;
    bool is_lost = false;
};

// Moves at most so many bytes to `wire`.
void drain(link_user& from, bytes& wire, std::size_t most = SIZE_MAX) {
    std::array<replica::output_segment, 8> segments;
    while (most > 0 && from.gather(channel::data, segments) > 0) {
        const std::size_t count = std::min({segments[0].size, most, std::size_t{7001}});
        wire.insert(wire.end(), segments[0].bytes, segments[0].bytes + count);
        from.sent(channel::data, count);
        most -= count;
    }
}

void a_buffer_takes_a_burst_up_to_its_limit_and_keeps_the_order(void**) {
    const auto loop = std::move(*event_loop::create());
    user sender;
    sender.stream = stream_of(12 * mib, 256);
    send_buffer buffer(*loop, sender, {[] {}, [] {}});
    const auto fill = [&] {
        for (std::size_t before = SIZE_MAX; std::exchange(before, sender.done) != sender.done;) {
            loop->run_once(0);
        }
    };
    bytes wire;
    drain(buffer, wire, 1000);
    assert_int_equal(sender.done, 1000);
    buffer.set_limit(5 * mib);
    fill();
    assert_int_equal(sender.done, 1000 + 5 * mib);
    drain(buffer, wire, 3 * mib);
    fill();
    assert_int_equal(sender.done, 1000 + 8 * mib);
    buffer.set_limit(0);
    drain(buffer, wire);
    assert_true(wire == sender.stream);
}

void small_writes_leave_together_and_none_is_left_behind(void**) {
    const auto loop = std::move(*event_loop::create());
    user sender;
    bytes wire;
    int sends = 0;
    send_buffer buffer(*loop, sender,
                       {[] {},
                        [&] {
                            ++sends;
                            drain(buffer, wire);
                        }});
    buffer.set_limit(mib);
    const auto write = [&] {
        sender.stream.resize(sender.stream.size() + 10);
        buffer.want_send();
        loop->run_once(0);
    };
    write();
    assert_int_equal(wire.size(), 10);
    for (int count = 0; count < 1000; ++count) {
        write();
    }
    assert_in_range(sends, 1, 500);
    for (int pass = 0; pass < 100 && wire.size() < sender.stream.size(); ++pass) {
        loop->run_once(10 * millisecond);
    }
    assert_int_equal(wire.size(), sender.stream.size());
    write();
    write();
    buffer.stop_collecting();
    assert_int_equal(wire.size(), sender.stream.size());
}

// The size on the wire of a stream that switches to frames after 1000 bytes.
std::size_t transferred(const bytes& stream, bool compresses, std::size_t at_once = 50'000) {
    const auto loop = std::move(*event_loop::create());
    user sender;
    user receiver;
    sender.stream = stream;
    sender.offers_at_once = at_once;
    bytes wire;
    link_compression out(*loop, sender, {{}, [&] { drain(out, wire); }});
    link_compression in(*loop, receiver, {});
    out.send_frames_from(1000);
    out.set_compression(compresses);
    drain(out, wire);
    assert_int_equal(loop->pending(), compresses && at_once >= frame_bytes_max ? 1 : 0);
    while (loop->pending() != 0) {
        loop->run_once(second);
    }
    receiver.stops_at = 1000;
    const_byte_span rest = const_byte_span(wire).subspan(in.receive(channel::data, wire));
    in.receive_frames();
    receiver.stops_at = SIZE_MAX;
    while (!rest.empty()) {
        rest = rest.subspan(
            in.receive(channel::data, rest.first(std::min<std::size_t>(rest.size(), 65536))));
    }
    assert_true(receiver.received == stream);
    return wire.size();
}

void compression_shrinks_what_it_can_and_barely_grows_the_rest(void**) {
    assert_in_range(transferred(stream_of(mib, 4), true), mib / 4, mib / 2);
    assert_in_range(transferred(stream_of(mib, 4), false), mib, mib + 200);
    assert_in_range(transferred(stream_of(mib, 256), true), mib, mib + 200);
}

void a_worker_thread_compresses_full_frames(void**) {
    assert_in_range(transferred(stream_of(mib, 4), true, mib), mib / 4, mib / 2);
    assert_in_range(transferred(stream_of(mib, 4), false, mib), mib, mib + 200);
    assert_in_range(transferred(stream_of(mib, 256), true, mib), mib, mib + 200);
}

void a_frame_of_a_closed_link_does_not_reach_the_next_one(void**) {
    const auto loop = std::move(*event_loop::create());
    user sender;
    sender.stream = stream_of(mib, 4);
    sender.offers_at_once = mib;
    link_compression out(*loop, sender, {{}, [] { fail(); }});
    out.send_frames_from(0);
    out.set_compression(true);
    bytes wire;
    drain(out, wire);
    out.reset();
    drain(out, wire);
    while (loop->pending() != 0) {
        loop->run_once(second);
    }
    assert_true(wire == sender.stream);
}

void after_incompressible_data_some_frames_are_not_tried(void**) {
    bytes stream = stream_of(4 * mib, 256);
    stream.resize(8 * mib);
    assert_in_range(transferred(stream, true), 4 * mib + 100'000, 4 * mib + 33 * 50'000);
}

void a_malformed_frame_ends_the_link(void**) {
    for (const bytes& frame :
         {bytes(4, std::byte{0x7f}), bytes{std::byte{0x80}, {}, {}, std::byte{1}, std::byte{7}}}) {
        user receiver;
        std::string reason;
        const auto loop = std::move(*event_loop::create());
        link_compression in(*loop, receiver,
                            {[&reason](const error& why) { reason = why.what; }, {}});
        in.receive_frames();
        in.receive(channel::data, frame);
        assert_true(receiver.is_lost && reason.starts_with("a frame"));
    }
}

// A stream of packets, each with the place for a digest and then its data.
struct digested_link {
    static constexpr std::size_t packet_bytes = 7001; // drain() takes so much at once
    static constexpr std::size_t digest_bytes = 32;

    explicit digested_link(std::size_t packets) {
        sender.stream = expected = stream_of(packets * packet_bytes, 256);
        sender.offers_at_once = packet_bytes;
    }
    bool add(std::size_t index, std::string_view algorithm = "sha256") {
        const byte_span packet =
            byte_span(sender.stream).subspan(index * packet_bytes, packet_bytes);
        const byte_span data = packet.subspan(digest_bytes);
        const bool is_taken = digests.add(algorithm, data, packet.first(digest_bytes));
        if (is_taken) {
            std::ranges::copy(replica::digest_of(algorithm, data).view(),
                              &expected[index * packet_bytes]);
        }
        return is_taken;
    }
    void send_all() {
        drain(digests, wire);
        while (loop->pending() != 0) {
            loop->run_once(second);
        }
    }

    std::unique_ptr<event_loop> loop = std::move(*event_loop::create());
    user sender;
    bytes expected;
    bytes wire;
    link_digests digests{*loop, sender, [this] { drain(digests, wire); }};
};

void a_packet_leaves_only_with_its_digest(void**) {
    digested_link link(6);
    assert_true(link.add(2) && link.add(4));
    drain(link.digests, link.wire);
    assert_int_equal(link.wire.size(), 2 * digested_link::packet_bytes);
    link.send_all();
    assert_true(link.wire == link.expected);
}

void too_many_digests_and_another_algorithm_are_left_to_the_caller(void**) {
    digested_link link(link_digests::jobs_max + 1);
    assert_true(link.add(0));
    assert_false(link.add(1, "sha3-256"));
    for (std::size_t index = 1; index < link_digests::jobs_max; ++index) {
        assert_true(link.add(index));
    }
    assert_false(link.add(link_digests::jobs_max));
    link.send_all();
    assert_true(link.wire == link.expected);
}

void a_digest_of_a_closed_link_does_not_reach_the_next_one(void**) {
    digested_link link(3);
    const bytes untouched = link.expected;
    assert_true(link.add(0) && link.add(1));
    link.digests.reset();
    link.expected = untouched;
    assert_true(link.add(2));
    link.send_all();
    assert_true(link.wire == link.expected);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_buffer_takes_a_burst_up_to_its_limit_and_keeps_the_order),
        cmocka_unit_test(small_writes_leave_together_and_none_is_left_behind),
        cmocka_unit_test(compression_shrinks_what_it_can_and_barely_grows_the_rest),
        cmocka_unit_test(a_worker_thread_compresses_full_frames),
        cmocka_unit_test(a_frame_of_a_closed_link_does_not_reach_the_next_one),
        cmocka_unit_test(after_incompressible_data_some_frames_are_not_tried),
        cmocka_unit_test(a_malformed_frame_ends_the_link),
        cmocka_unit_test(a_packet_leaves_only_with_its_digest),
        cmocka_unit_test(too_many_digests_and_another_algorithm_are_left_to_the_caller),
        cmocka_unit_test(a_digest_of_a_closed_link_does_not_reach_the_next_one),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
