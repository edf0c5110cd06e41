#include "daemon/lockstepd/health/engine_probe.hpp"

#include <sys/socket.h>

#include <utility>

#include "agent/drbdsetup/engine_kill.hpp"

namespace lockstep::probes {

using drbdsetup::kill_process;
using drbdsetup::open_process;
using drbdsetup::open_process_of;

engine_probe::engine_probe(daemon::descriptor_set& sockets, std::string resource)
    : resource_(std::move(resource)), sockets_(sockets) {}

void engine_probe::ask(arbiter::instant interval) {
    if (client_ == nullptr) {
        connect();
    }
    if (client_ != nullptr && std::exchange(owes_answer_, true)) {
        sample_.silent_for += interval;
    } else {
        asked_ms_ = drbdsetup::now_ms();
        send({});
    }
}

// The credentials name the first engine at this socket. A successor is known only by its greeting,
// and so is not killed while it recovers.
void engine_probe::connect() {
    was_lost_ = false;
    auto begun = drbdsetup::engine_client::begin(runtime_, resource_, drbdsetup::now_ms());
    sample_.has_died = !begun && begun.error().code == drbdsetup::error_no_engine &&
                       runtime_.is_started(resource_);
    if (begun && sockets_.add((*begun)->descriptor(), [this] { read(); })) {
        client_ = std::move(*begun);
        ucred listener = {};
        socklen_t size = sizeof listener;
        ::getsockopt(client_->descriptor(), SOL_SOCKET, SO_PEERCRED, &listener, &size);
        first_engine_ = listener.pid;
        process_ = open_process(listener.pid, "lockstep-engine");
    }
}

void engine_probe::disconnect() {
    if (client_ != nullptr) {
        sockets_.remove(client_->descriptor());
    }
    client_.reset();
    was_lost_ = true;
    process_.reset();
    owes_answer_ = false;
    sample_ = {};
}

void engine_probe::read() {
    bool is_sound = client_->read_available().has_value();
    while (auto line = is_sound ? client_->take_arrived_line() : std::nullopt) {
        is_sound = take(*std::move(line));
    }
    if (!is_sound) {
        disconnect();
    }
}

bool engine_probe::take(std::string line) {
    if (sample_.state && line == state_line_) {
        answered();
        return true;
    }
    auto message = client_->decode(line);
    if (!message) {
        return false;
    }
    if (const auto* const greeting = std::get_if<control::hello>(&*message)) {
        successor_ = greeting->pid != first_engine_ ? static_cast<int>(greeting->pid) : 0;
        process_ = open_process(greeting->pid, "lockstep-engine");
    } else if (auto* const answer = std::get_if<control::reply>(&*message);
               answer != nullptr && answer->state) {
        sample_.state = std::move(answer->state);
        state_line_ = std::move(line);
        has_changed_ = true;
        answered();
    }
    return true;
}

void engine_probe::answered() {
    const auto took = static_cast<arbiter::instant>(drbdsetup::now_ms() - asked_ms_);
    sample_ = {std::move(sample_.state), 0, false, took * supervision::millisecond, successor_};
    owes_answer_ = false;
}

void engine_probe::send(const control::request& what) {
    control::request numbered = what;
    numbered.id = 1;
    if (client_ != nullptr && !client_->send(numbered)) {
        disconnect();
    }
}

// If there is none, a hung keeper holds the socket and the devices for a successor.
void engine_probe::kill_engine() const {
    if (!sample_.state && !open_process_of(runtime_, resource_, "lockstep-engine").valid()) {
        kill_process(open_process_of(runtime_, resource_, "lockstep-keeper"));
    }
    kill_process(process_);
}

void engine_probe::kill_keeper() const {
    if (sample_.state) {
        kill_process(open_process(sample_.state->keeper_pid, "lockstep-keeper"));
    }
}

} // namespace lockstep::probes
