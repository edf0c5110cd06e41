// Two TLS streams on a pair of sockets, with so much to send that their worker threads take over.
#include "kernel/host/tls_stream.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>

#include "kernel/tls/authority.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::host;
using replica::channel;
using bytes = std::vector<std::byte>;

constexpr std::size_t mib = 1 << 20;

bytes random_bytes(std::size_t size, unsigned seed) {
    std::minstd_rand random(seed);
    bytes made(size);
    std::ranges::generate(made, [&] { return static_cast<std::byte>(random() >> 8U); });
    return made;
}

tls::credentials new_credentials() {
    const tls::identity root = tls::create_authority().value();
    const tls::file trusted{"root", root.certificate};
    const tls::identity own = tls::issue(trusted, {"key", root.key}, "alpha", 1).value();
    const tls::role_files role{{"own", own.certificate}, {"key", own.key}, trusted, {}};
    return tls::load_credentials({role, role}).value();
}

int worker_threads() {
    int count = 0;
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
        std::string name;
        std::ifstream(task.path() / "comm") >> name;
        count += name == "lockstep-worker" ? 1 : 0;
    }
    return count;
}

struct end final : link_user {
    end(event_loop& loop, const tls::credentials& own, bool is_client)
        // New keys come often, so that some do in the worker thread.
        : stream(loop, channel::data, std::make_unique<tls::session>(own, is_client, "alpha", 50),
                 {[this] { is_secured = true; }, [](const error&) { fail(); }, [](int) {}}) {}

    void link_established(bool) override {}
    void link_lost(channel, int) override {}
    std::size_t receive(channel, const_byte_span some) override {
        received.insert(received.end(), some.begin(), some.end());
        stream.socket().send_now();
        return some.size();
    }
    byte_span receive_target(channel) override { return {}; }
    void received_in_place(channel, std::size_t) override {}
    std::size_t gather(channel, std::span<replica::output_segment> segments) override {
        std::size_t count = 0;
        for (std::size_t at = done; at < to_send.size() && count < segments.size(); ++count) {
            const std::size_t size = count % 2 == 0 ? 40 : 100'000;
            segments[count] = {to_send.data() + at, std::min(to_send.size() - at, size)};
            at += segments[count].size;
        }
        is_lent = true;
        return count;
    }
    void sent(channel, std::size_t count) override {
        assert_true(std::exchange(is_lent, false));
        done += count;
    }

    bytes to_send;
    std::size_t done = 0;
    bool is_lent = false;
    bytes received;
    bool is_secured = false;
    tls_stream stream;
};

struct secured_pair {
    explicit secured_pair(int socket_bytes) {
        std::array<int, 2> sockets{};
        assert_int_equal(::socketpair(AF_UNIX, SOCK_STREAM, 0, sockets.data()), 0);
        for (const int each : sockets) {
            ::setsockopt(each, SOL_SOCKET, SO_SNDBUFFORCE, &socket_bytes, sizeof socket_bytes);
        }
        client.stream.start(owned_fd(sockets[0]));
        server.stream.start(owned_fd(sockets[1]));
        run_until([this] { return client.is_secured && server.is_secured; });
        client.stream.serve(client);
        server.stream.serve(server);
    }
    ~secured_pair() {
        client.stream.stop();
        server.stream.stop();
        run_until([this] { return loop->pending() == 0; });
    }

    template <class Condition>
    void run_until(Condition holds) {
        for (const instant limit = event_loop::clock() + 60 * second; !holds();) {
            assert_true(event_loop::clock() < limit);
            loop->run_once(100 * millisecond);
        }
    }

    std::unique_ptr<event_loop> loop = std::move(*event_loop::create());
    tls::credentials own = new_credentials();
    end client{*loop, own, true};
    end server{*loop, own, false};
};

void backlogs_in_both_directions_arrive_whole(void**) {
    for (const int socket_bytes : {50'000, 4'000'000}) {
        secured_pair it(socket_bytes);
        it.client.to_send = random_bytes(12 * mib, 1);
        it.server.to_send = random_bytes(7 * mib, 2);
        it.client.stream.socket().want_send();
        it.server.stream.socket().want_send();
        it.run_until([&] {
            return it.server.received.size() == 12 * mib && it.client.received.size() == 7 * mib &&
                   it.client.done == 12 * mib && it.server.done == 7 * mib;
        });
        assert_true(it.server.received == it.client.to_send);
        assert_true(it.client.received == it.server.to_send);
        assert_int_equal(worker_threads(), 2);
    }
}

void one_request_of_the_largest_size_needs_no_thread(void**) {
    secured_pair it(4'000'000);
    it.client.to_send = random_bytes(mib + 100, 3);
    it.client.stream.socket().want_send();
    it.run_until([&] { return it.server.received == it.client.to_send; });
    assert_int_equal(worker_threads(), 0);
}

void the_memory_of_the_user_is_free_when_the_stream_has_stopped(void**) {
    secured_pair it(4'000'000);
    const bytes original = random_bytes(3 * mib, 4);
    it.client.to_send = original;
    it.client.stream.socket().send_now();
    it.client.stream.stop();
    std::ranges::fill(it.client.to_send, std::byte{0});
    it.run_until([&] { return it.loop->pending() == 0; });
    assert_false(it.server.received.empty());
    assert_memory_equal(it.server.received.data(), original.data(), it.server.received.size());
    assert_int_equal(it.client.done, 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(one_request_of_the_largest_size_needs_no_thread),
        cmocka_unit_test(backlogs_in_both_directions_arrive_whole),
        cmocka_unit_test(the_memory_of_the_user_is_free_when_the_stream_has_stopped),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
