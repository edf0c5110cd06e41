// Carries out the arbiter's commands for one engine, and reports their results back to it. Sans
// I/O.
#pragma once

#include <memory>
#include <string>

#include "daemon/arbiter/arbiter.hpp"
#include "daemon/resource/outbox.hpp"

namespace lockstep::daemon {

class engine_driver {
public:
    engine_driver(arbiter::arbiter& arbiter, outbox& out, std::string resource,
                  outbox::command_call promotion_ended);

    void obey(arbiter::engine_command what);
    // `ended` is not called after this object has been destroyed.
    void run(arbiter::engine_command what, outbox::command_call ended);
    // It writes back the file systems of the services, within a time limit.
    void sync(outbox::task_call ended);
    void engine_changed(const arbiter::engine_facts& now);
    void set_disk_hangs(bool hangs) { disk_hangs_ = hangs; }
    void timer();
    arbiter::instant wakes() const;

private:
    void send_command(arbiter::engine_command what);
    void ping_and_outdate();
    void obeyed(arbiter::engine_command what, const arbiter::command_end& how);
    void wake_at(arbiter::instant& alarm, arbiter::instant when);

    arbiter::arbiter& arbiter_;
    outbox& out_;
    const std::string resource_;
    const outbox::command_call promotion_ended_;
    arbiter::engine_facts engine_;
    bool disk_hangs_ = false;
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
