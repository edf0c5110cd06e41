// lockstep-address LOCK_FILE RESOURCE ADDRESS PREFIX INTERFACE: see
// daemon/services/steps/address_guard.hpp.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <thread>
#include <utility>

#include "agent/drbdsetup/engine_client.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/services/address/kernel_address.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "kernel/base/process_protection.hpp"

namespace {

using namespace lockstep;
using namespace std::chrono_literals;
using std::chrono::steady_clock;

constexpr std::int64_t engine_answers_within_ms = 1000;

bool may_serve(const control::snapshot& state, bool peers_answered) {
    if (state.role != state::role::primary || state.fails_io) {
        return false;
    }
    if (state.is_mesh) {
        return peers_answered &&
               std::ranges::all_of(state.volumes, &control::volume_snapshot::has_quorum);
    }
    // Alone, the Primary of a pair stays suspended until a majority has excluded its peer.
    return peers_answered ||
           (!state.suspended_fencing && std::ranges::all_of(state.volumes, [](const auto& each) {
               return each.state.disk == state::disk::up_to_date;
           }));
}

// True proves that no other node had been promoted when the call began.
bool is_still_primary(const std::string& resource) {
    const std::int64_t deadline = drbdsetup::now_ms() + engine_answers_within_ms;
    const auto engine = drbdsetup::engine_client::begin({}, resource, deadline);
    if (!engine || !(*engine)->greeted(deadline)) {
        return false;
    }
    control::request ping;
    ping.what = control::command::check_peer;
    const auto pinged = (*engine)->ask(ping, deadline);
    const auto status = pinged ? (*engine)->ask({}, deadline) : pinged;
    return status && status->state && may_serve(*status->state, pinged->ok);
}

bool note_round(int lock_file) {
    const auto now = steady_clock::now();
    const std::chrono::nanoseconds time = now.time_since_epoch();
    const std::array<timespec, 2> times = {{{0, UTIME_OMIT}, {time / 1s, (time % 1s).count()}}};
    // Unlike the content, the modification time needs no free space.
    return ::pwrite(lock_file, &now, sizeof now, 0) == sizeof now ||
           ::futimens(lock_file, times.data()) == 0;
}

int guard(const std::string& resource, daemon::kernel_address& address,
          const services::address_network& network, int lock_file) {
    bool was_reachable = false;
    while (note_round(lock_file)) {
        const auto asked = steady_clock::now();
        const bool is_confirmed = is_still_primary(resource);
        const auto left = std::chrono::floor<std::chrono::seconds>(
            asked + services::address_renewed_within + services::address_lifetime -
            steady_clock::now());
        if (is_confirmed && left > 0s && !address.set_lifetime(left)) {
            break; // the daemon starts this program again, which then reports the error
        }
        if (is_confirmed) {
            (void)network.prepare(); // the daemon's monitor does the same, and logs an error
        }
        // The clients have missed an announcement that was made without a link.
        const bool is_reachable =
            is_confirmed && left > 0s && services::has_carrier(network.find_interface());
        if (!std::exchange(was_reachable, is_reachable) && is_reachable) {
            network.announce();
        }
        std::this_thread::sleep_until(asked + (is_confirmed ? 750ms : 250ms));
    }
    return 1;
}

// The parent returns only when the child holds the lock, by which the daemon finds it.
result<int> start(const std::vector<std::string>& words) {
    const auto prefix = static_cast<unsigned>(std::stoul(words[3]));
    daemon::kernel_address address(words[2], prefix, words[4]);
    const services::address_network network({words[1], words[2], prefix, words[4]});
    const owned_fd lock(::open(words[0].c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    std::array<int, 2> ready{};
    if (!lock.valid() || !note_round(lock.get()) || ::pipe(ready.data()) != 0) {
        return fail_errno(errno, "cannot write the lock file", words[0]);
    }
    if (address.is_present() || is_still_primary(words[1])) {
        if (const auto limited = address.set_lifetime(services::address_lifetime); !limited) {
            return tl::unexpected(limited.error());
        }
    }
    char mark = 0;
    if (::fork() != 0) {
        ::close(ready[1]);
        return ::read(ready[0], &mark, 1) == 1 ? 0 : 1;
    }
    if (::lockf(lock.get(), F_LOCK, 0) != 0 || ::setsid() < 0 || ::write(ready[1], &mark, 1) != 1) {
        return fail_errno(errno, "cannot lock", words[0]);
    }
    protect_process();
    return guard(words[1], address, network, lock.get());
}

} // namespace

int main(int argc, char** argv) try {
    const result<int> ended =
        argc == 6 ? start({argv + 1, argv + argc}) : fail("only lockstepd starts this program");
    if (!ended) {
        std::fprintf(stderr, "lockstep-address: %s\n", ended.error().text().c_str());
    }
    return ended.value_or(1);
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep-address: %s\n", problem.what());
    return 1;
}
