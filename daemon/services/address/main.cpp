// lockstep-address LOCK_FILE RESOURCE ADDRESS PREFIX INTERFACE [LEASE_MS [before-agent]]: see
// daemon/services/steps/address_guard.hpp.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/base/loop/timer.hpp"
#include "daemon/config/failover_times.hpp"
#include "daemon/services/address/kernel_address.hpp"
#include "daemon/services/address/primary_proof.hpp"
#include "daemon/services/steps/address_filter.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "daemon/services/steps/guard_record.hpp"
#include "kernel/base/process_protection.hpp"

namespace {

using namespace lockstep;
using namespace std::chrono_literals;
using std::chrono::nanoseconds;

constexpr std::chrono::seconds proof_awaited_for{1};
// The daemon may die before it has called the agent, and the next one takes the step for started.
constexpr std::chrono::seconds agent_awaited_for{5};

nanoseconds now() {
    return nanoseconds(daemon::boot_time());
}

// The loop renews the lease. A background call changes the kernel's network settings, because it
// may have to wait for their lock longer than a lease lasts.
class guard {
public:
    guard(services::service_address wanted, std::chrono::milliseconds lease, int lock_file)
        : wanted_(std::move(wanted)), lease_(lease), lock_file_(lock_file) {}

    // The filter is in place before the agent adds and announces the address. False: the engine has
    // given no proof, so the agent must not run.
    bool start_before_agent() {
        for (const nanoseconds limit = now() + proof_awaited_for; !renew_lease();) {
            if (now() >= limit) {
                return false;
            }
            ::usleep(20'000);
        }
        const result<> attached = attach_filter();
        // If no interface is in its network yet, all of them have got the filter.
        note_filter(filter_ && network_.find_interface().empty() ? result<>() : attached);
        agent_awaited_until_ = now() + agent_awaited_for;
        return true;
    }

    result<> start() {
        set_deadline(now()); // silent until there is a proof
        const bool is_confirmed = renew_lease();
        note_filter(attach_filter());
        return is_confirmed || address_.is_present()
                   ? address_.set_lifetime(services::address_lifetime)
                   : result<>();
    }

    bool note_round() {
        record_.last_round = std::chrono::steady_clock::now();
        record_.writer = record_.writer_from_0_5 = ::getpid();
        record_.lease_ms = static_cast<std::uint32_t>(lease_.count());
        const nanoseconds time = record_.last_round.time_since_epoch();
        const std::array<timespec, 2> times = {{{0, UTIME_OMIT}, {time / 1s, (time % 1s).count()}}};
        // Unlike the content, the modification time needs no free space.
        return ::pwrite(lock_file_, &record_, sizeof record_, 0) == sizeof record_ ||
               ::futimens(lock_file_, times.data()) == 0;
    }

    // After an error the daemon starts this program again, which then reports it.
    [[noreturn]] void run() {
        qb_loop_t* const loop = qb_loop_create();
        daemon::background_call call(loop);
        daemon::loop_timer lease_round(loop, [&] {
            const nanoseconds began = now();
            if (!note_round()) {
                ::_exit(1);
            }
            const nanoseconds pause =
                std::min<nanoseconds>(lease_ / (renew_lease() ? 5 : 20), 750ms);
            lease_round.set(std::max<nanoseconds>(began + pause - now(), 1ms));
        });
        daemon::loop_timer network_round(loop, [&] {
            const auto take = [&](const network_outcome& it) {
                if (it.has_failed) {
                    ::_exit(1);
                }
                if (it.filter) {
                    note_filter(*it.filter);
                }
                if (agent_awaited_until_ && deadline_ < now()) {
                    set_deadline(now()); // the filter drops only for a while, and the agent is late
                }
                if (!filter_) { // the cause may have passed
                    filter_ = load_filter();
                    set_deadline(deadline_);
                }
                network_round.set(is_reachable_ ? 750ms : agent_awaited_until_ ? 20ms : 100ms);
            };
            if (call.run([this, at = proven_at_] { return renew_lifetime(at); }, take) != 0) {
                take(renew_lifetime(proven_at_));
            }
        });
        lease_round.set(0ms);
        network_round.set(0ms);
        qb_loop_run(loop);
        ::_exit(1);
    }

private:
    struct network_outcome {
        bool has_failed = false;
        std::optional<result<>> filter{}; // empty: it was not tried
    };

    bool renew_lease() {
        const nanoseconds asked = now();
        if (!daemon::is_still_primary(wanted_.resource)) {
            return false;
        }
        set_deadline(asked + nanoseconds(lease_) / 8 * 7); // clocks may run apart
        proven_at_ = asked;
        return true;
    }

    result<services::address_filter> load_filter() const {
        return services::address_filter::load(
            settings::ip_address::from_text(wanted_.address).value_or(settings::ip_address{}));
    }

    void set_deadline(nanoseconds when) {
        deadline_ = when;
        if (filter_) {
            filter_->set_deadline(static_cast<std::uint64_t>(when.count()));
        }
    }

    result<> attach_filter() {
        return filter_.and_then([this](const services::address_filter& it) {
            return it.attach(network_.find_interface());
        });
    }

    void note_filter(const result<>& done) {
        record_.filter_problem = {};
        if (!done) {
            done.error().text().copy(record_.filter_problem.data(),
                                     record_.filter_problem.size() - 1);
        }
    }

    // A lifetime would hide from the agent that the kernel has found a duplicate of the address.
    bool take_over_from_agent(bool is_confirmed) {
        const bool is_late = now() >= *agent_awaited_until_;
        const std::string interface = network_.find_interface();
        address_ = {wanted_.address, wanted_.prefix, interface};
        if (address_.is_present() ? address_.is_tentative() && !is_late
                                  : !is_late || !is_confirmed) {
            return false;
        }
        network_ = services::address_network({{}, wanted_.address, wanted_.prefix, interface});
        agent_awaited_until_.reset();
        return true;
    }

    // It shares only the filter with the loop, which sets the deadline in a map of the kernel.
    network_outcome renew_lifetime(nanoseconds proven_at) {
        network_outcome made;
        const nanoseconds age = now() - proven_at;
        const auto left = std::chrono::floor<std::chrono::seconds>(
            services::address_renewed_within + services::address_lifetime - age);
        const bool is_confirmed = age < lease_ && left > 0s;
        const bool was_awaited = agent_awaited_until_.has_value();
        if (was_awaited && !take_over_from_agent(is_confirmed)) {
            return made;
        }
        if (is_confirmed) {
            made.filter = attach_filter();
            made.has_failed = !address_.set_lifetime(left);
            // The daemon's monitor prepares too, and logs an error.
            if (network_.prepare() && network_.displaces_own_address()) {
                made.has_failed = !address_.move_to_end(left);
            }
        } else if (was_awaited) { // the agent gives it no lifetime
            made.has_failed = !address_.set_lifetime(1s);
        }
        // The clients have missed an announcement that was made without a link.
        const bool is_reachable = is_confirmed && services::has_carrier(network_.find_interface());
        if (!std::exchange(is_reachable_, is_reachable) && is_reachable) {
            network_.announce();
        }
        return made;
    }

    const services::service_address wanted_;
    const std::chrono::milliseconds lease_;
    const int lock_file_;
    services::address_network network_{wanted_};
    daemon::kernel_address address_{wanted_.address, wanted_.prefix, wanted_.interface};
    result<services::address_filter> filter_ = load_filter();
    nanoseconds deadline_{};
    std::optional<nanoseconds> agent_awaited_until_;
    nanoseconds proven_at_ = -1h;
    bool is_reachable_ = false;
    services::guard_record record_;
};

// The parent returns only when the child holds the lock, by which the daemon finds it.
result<int> start(const std::vector<std::string>& words) {
    const owned_fd lock(::open(words[0].c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    std::array<int, 2> ready{};
    if (!lock.valid() || ::pipe(ready.data()) != 0) {
        return fail_errno(errno, "cannot open the lock file", words[0]);
    }
    // A lockstepd of release 0.3.0 gives no lease, and runs until the upgrade restarts it.
    guard it({words[1], words[2], static_cast<unsigned>(std::stoul(words[3])), words[4]},
             words.size() > 5 ? std::chrono::milliseconds(std::stoul(words[5]))
                              : corosync::address_lease_max,
             lock.get());
    if (words.size() > 6) {
        if (!it.start_before_agent()) {
            return services::guard_exit_without_proof;
        }
    } else if (const result<> started = it.start(); !started) {
        return tl::unexpected(started.error());
    }
    char mark = 0;
    if (::fork() != 0) {
        ::close(ready[1]);
        return ::read(ready[0], &mark, 1) == 1 ? 0 : 1;
    }
    if (!it.note_round() || ::lockf(lock.get(), F_LOCK, 0) != 0 || ::setsid() < 0 ||
        ::write(ready[1], &mark, 1) != 1) {
        return fail_errno(errno, "cannot write and lock", words[0]);
    }
    protect_process();
    it.run();
}

} // namespace

int main(int argc, char** argv) try {
    const result<int> ended = argc >= 6 && argc <= 8 ? start({argv + 1, argv + argc})
                                                     : fail("only lockstepd starts this program");
    if (!ended) {
        std::fprintf(stderr, "lockstep-address: %s\n", ended.error().text().c_str());
    }
    return ended.value_or(1);
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep-address: %s\n", problem.what());
    return 1;
}
