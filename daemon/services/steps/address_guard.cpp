#include "daemon/services/steps/address_guard.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <utility>

#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "daemon/services/steps/guard_record.hpp"
#include "daemon/services/steps/step_program.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::services {

constexpr std::chrono::milliseconds guard_check_interval{250};
constexpr std::chrono::seconds guard_stalled_after{2};
constexpr std::chrono::seconds guard_starts_within{10};

bool has_lease(const service_address& address) {
    return address.is_leased && control::runtime_directory().is_started(address.resource);
}

static pid_t holder_of(int lock_file) {
    struct flock holder = {};
    holder.l_type = F_WRLCK;
    return ::fcntl(lock_file, F_GETLK, &holder) == 0 && holder.l_type != F_UNLCK ? holder.l_pid : 0;
}

result<std::chrono::milliseconds> enforced_lease(const service_address& address,
                                                 const result<>& if_stopped) {
    const owned_fd file(::open(claim_file(address.address).c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid() && errno != ENOENT) {
        return fail_errno(errno, "cannot read the state of lockstep-address");
    }
    const pid_t holder = holder_of(file.get());
    if (holder == 0) {
        return if_stopped.map([&address] { return address.lease; });
    }
    guard_record its;
    if (::pread(file.get(), &its, sizeof its, 0) < 0 || its.writer != holder) {
        return fail("lockstep-address has not reported its filter");
    }
    its.filter_problem.back() = '\0';
    if (its.filter_problem.front() != '\0') {
        return fail(its.filter_problem.data());
    }
    return std::chrono::milliseconds(its.lease_ms);
}

address_guard::address_guard(qb_loop_t* loop, const service_address& address,
                             std::function<void(const std::string&)> log)
    : address_(address), log_(std::move(log)), lock_file_(claim_file(address.address)),
      starter_(loop), check_(loop, [this] { keep_running(); }) {
    (void)claim(); // at a takeover, /run may have no inode left
}

result<> address_guard::claim() {
    if (!is_claimed_ && !address_.is_of_node) {
        is_claimed_ = is_claimed(address_.address) || is_absent(address_.address);
    }
    lock();
    return is_claimed_ ? result<>{} : check_owner(address_);
}

int address_guard::lock() const {
    if (struct stat status{};
        is_claimed_ && (::fstat(lock_.get(), &status) != 0 || status.st_nlink == 0)) {
        lock_.reset(::open(lock_file_.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
    }
    return lock_.get();
}

pid_t address_guard::pid() const {
    return holder_of(lock());
}

// It is of an earlier release, or was started with another token.
bool address_guard::is_outdated() const {
    guard_record its;
    return ::pread(lock(), &its, sizeof its, 0) > 0 &&
           (its.writer_from_0_5 != pid() || its.lease_ms != address_.lease.count());
}

bool address_guard::is_stalled() const {
    using std::chrono::steady_clock;
    steady_clock::time_point last_round;
    if (::pread(lock(), &last_round, sizeof last_round, 0) != sizeof last_round) {
        struct stat status {};
        if (::fstat(lock(), &status) != 0) {
            return false;
        }
        last_round = steady_clock::time_point(std::chrono::seconds(status.st_mtim.tv_sec) +
                                              std::chrono::nanoseconds(status.st_mtim.tv_nsec));
    }
    return steady_clock::now() - last_round > guard_stalled_after;
}

void address_guard::kill() const {
    if (const pid_t holder = pid(); holder > 0) {
        ::kill(holder, SIGKILL);
    }
}

void address_guard::start(std::function<void(const step_end&)> started) {
    if (!has_lease(address_) || (is_running() && !is_outdated())) {
        keep_running();
        started({step_end::kind::done, {}});
    } else {
        if (check_.is_set() && !is_running()) { // a monitor has noticed it before the timer
            note_restart();
        }
        started_ = std::move(started);
        launch();
    }
}

void address_guard::start_before_agent(std::function<void(const step_end&)> started) {
    if (has_lease(address_)) {
        started_ = std::move(started);
        launch(!is_present(address_.address));
    } else {
        started({step_end::kind::done, {}});
    }
}

void address_guard::keep_running() {
    if (!has_lease(address_)) {
        return;
    }
    if (is_running()) {
        check_.set(guard_check_interval);
    } else {
        note_restart();
        launch();
    }
}

void address_guard::note_restart() {
    log_("restarting lockstep-address for " + address_.address + ", because it has died or hangs");
    restart_.note();
}

static step_end end_of_launch(const std::string& address, const program_slot::program_end& end) {
    using kind = step_end::kind;
    if (end.how.exit_code == 0) {
        return {kind::done, {}};
    }
    if (end.how.exit_code == guard_exit_without_proof) {
        return {kind::not_attempted, "the engine cannot prove that this node is still the Primary"};
    }
    return {end.lacks_resources ? kind::not_attempted : kind::failed,
            "lockstep-address cannot make " + address + " expire: " + end.how.text()};
}

void address_guard::launch(bool is_before_agent) {
    kill();
    check_.cancel();
    daemon::program guard{{daemon::helper_program("lockstep-address"), lock_file_,
                           address_.resource, address_.address, std::to_string(address_.prefix),
                           is_before_agent ? address_.interface : interface_of(address_),
                           std::to_string(address_.lease.count())},
                          {},
                          {},
                          guard_starts_within};
    if (is_before_agent) {
        guard.words.emplace_back("before-agent");
    }
    starter_.run(std::move(guard), [this, is_before_agent](const program_slot::program_end& end) {
        const step_end how = end_of_launch(address_.address, end);
        if (how.how == step_end::kind::done) {
            check_.set(guard_check_interval);
        } else if (!is_before_agent) {
            check_.set(guard_starts_within);
        }
        if (started_) {
            std::exchange(started_, nullptr)(how);
        } else if (how.how != step_end::kind::done) {
            log_(how.reason);
        }
    });
}

void address_guard::stop() {
    check_.cancel();
    starter_.cancel();
    kill();
}

} // namespace lockstep::services
