// One engine in the place of another: what the one keeps ready, and the start of the other.
#include <unistd.h>

#include <utility>

#include "kernel/engine_process.hpp"
#include "kernel/engine_recovery.hpp"

namespace lockstep::engine {

using host::log_severity;

namespace {

// For each step; then the users of the devices get errors, and the peer can take over.
constexpr host::instant recovery_step_max = 60 * host::second;

} // namespace

std::string process::recovery_obstacle() const {
    if (!may_have_successor_) {
        return "recovery is off";
    }
    const std::string_view of_replica = resource_->recovery_obstacle();
    return of_replica.empty() ? obstacle_of_volumes(replica_target_->look())
                              : std::string(of_replica);
}

void process::keep_recovery_note() {
    if (may_have_successor_ && !is_recovering_ && replica_target_ != nullptr) {
        recovery_note_.keep(recovery_obstacle().empty() ? recovery_note(replica_target_->look())
                                                        : "");
    }
}

result<> process::may_restart() const {
    const auto refusal = [](const std::string& why) {
        return fail("Cannot replace the engine: " + why, {},
                    "See RECOVERY in lockstep-engine(8); else drbdadm down, then up.", 162);
    };
    if (const std::string obstacle = recovery_obstacle(); !obstacle.empty()) {
        return refusal(obstacle);
    }
    for (const std::string& needed :
         {settings_.command.front(), settings_.drbdmeta, recovery_note_.path()}) {
        if (::access(needed.c_str(), F_OK) != 0) {
            return refusal(needed + " is not there");
        }
    }
    return {};
}

// It ends as if it were killed: that is the way which has to work anyway.
void process::restart(std::function<void(const error&)> refused) {
    if (const result<> allowed = may_restart(); !allowed) {
        refused(allowed.error());
        return;
    }
    resource_->prepare_restart([this, refused = std::move(refused)] {
        if (const result<> allowed = may_restart(); !allowed) {
            refused(allowed.error());
            return;
        }
        keeper_->hold(host::held_on_purpose, {});
        ::_exit(0);
    });
}

result<> process::start_as_successor(owned_fd to_keeper) {
    auto held = host::receive_held_items(to_keeper.get());
    if (!held) {
        return tl::unexpected(held.error());
    }
    keeper_ =
        host::keeper::inherit(std::move(to_keeper), std::move(held->at(host::held_log).fds.at(0)));
    claims_.inherit(resource_claim_, std::move(held->at(host::held_claim).fds.at(0)));
    auto recovered = recover(std::move(*held));
    if (!recovered) {
        recovery_note_.keep({}); // another one would fare no better
        host::send_log_record(keeper_->log_socket(), log_severity::error,
                              settings_.resource + ": cannot take over from the previous engine: " +
                                  recovered.error().text());
    }
    return recovered;
}

// Clients wait at the socket until all is as it was.
result<> process::recover(host::held_items held) {
    const auto before = read_recovery_note(recovery_note_.read());
    if (!before) {
        return tl::unexpected(before.error());
    }
    settings_.options = before->options;
    is_recovering_ = true;
    owned_fd listening = std::move(held.at(held_control_socket).fds.at(0));
    return prepare_disks(*before, settings_.drbdmeta)
        .and_then([&] { return choose_device(); })
        .and_then([&] { return start_rooms(); })
        .and_then([&] {
            watch_signals();
            volumes_->hold(); // the open requests must not come before the role is restored

            for (const control::volume_snapshot& each : before->volumes) {
                if (auto inherited = front_ends_->inherit(each.minor, held); !inherited) {
                    return inherited;
                }
            }
            return restore_resource(*before);
        })
        .and_then([&] {
            return await([this](auto done) {
                volumes_->release();
                volumes_->follow(done);
            });
        })
        .map([&] { start_server(std::move(listening), true); });
}

result<> process::restore_resource(const control::snapshot& before) {
    for (const control::request& each : requests_for_volumes(before)) {
        if (auto done = carry_out(each); !done) {
            return done;
        }
    }
    if (const replica::outcome end = resource_->recover_primary(facts_of(before)); !end.ok) {
        return fail(end.text);
    }
    for (const control::request& each : requests_for_peers(before)) {
        if (auto done = carry_out(each); !done) {
            return done;
        }
    }
    is_recovering_ = false;
    keep_recovery_note();
    return {};
}

result<> process::carry_out(const control::request& what) {
    return await([&](const on_done& done) {
        replica_target_->execute(what, [done, verb = what.what](const control::reply& end) {
            done(end.ok ? result<>{} : fail(end.text, std::string(control::name(verb))));
        });
    });
}

// After a failure the loop does not run again: the process ends.
result<> process::await(const std::function<void(on_done)>& step) {
    std::optional<result<>> ended;
    step([&ended](result<> how) { ended = std::move(how); });
    if (!wait_until([&ended] { return ended.has_value(); }, recovery_step_max)) {
        return fail("a disk or a device does not answer");
    }
    return *ended;
}

} // namespace lockstep::engine
