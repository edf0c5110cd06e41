// Carries out the arbiter's commands for one engine, and reports their results back to it. Sans
// I/O.
#pragma once

#include <memory>
#include <string>

#include "daemon/arbiter/arbiter.hpp"
#include "daemon/resource/node_ports.hpp"

namespace lockstep::daemon {

class engine_driver {
public:
    engine_driver(arbiter::arbiter& arbiter, node_ports& ports, std::string resource,
                  engines::engine_commands::on_end promotion_ended);

    void obey(arbiter::engine_command what);
    // An engine does not outdate its disk while it takes the link for intact. The ping ends a dead
    // connection first. The Primary's writes wait meanwhile, so a hung engine counts as a failure.
    void ping_and_outdate();
    // `ended` is not called after this object has been destroyed.
    void run(engines::command what, engines::engine_commands::on_end ended);
    void disk_changed(bool is_up_to_date);
    void timer();
    arbiter::instant wakes() const;

private:
    void obeyed(arbiter::engine_command what, const engines::command_end& how);
    void wake_at(arbiter::instant& alarm, arbiter::instant when);

    arbiter::arbiter& arbiter_;
    node_ports& ports_;
    const std::string resource_;
    const engines::engine_commands::on_end promotion_ended_;
    bool is_up_to_date_ = false;
    bool is_pinging_ = false;
    arbiter::instant ping_ends_by_ = arbiter::never;
    // The arbiter repeats a failed command at once, so it learns of the failure only then.
    arbiter::instant promote_again_at_ = arbiter::never;
    arbiter::instant demote_again_at_ = arbiter::never;
    arbiter::instant outdated_by_ = arbiter::never; // the engine's event is awaited until then
    const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

// Clears an alarm that is due.
inline bool take_if_due(arbiter::instant& alarm, arbiter::instant now) {
    const bool is_due = alarm <= now;
    alarm = is_due ? arbiter::never : alarm;
    return is_due;
}

} // namespace lockstep::daemon
