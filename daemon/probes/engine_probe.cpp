#include "daemon/probes/engine_probe.hpp"

#include <sys/socket.h>

#include <utility>

#include "agent/drbdsetup/engine_kill.hpp"

namespace lockstep::probes {

using drbdsetup::kill_process;
using drbdsetup::open_process;
using drbdsetup::open_process_of;

engine_probe::engine_probe(qb_loop_t* loop, std::string resource)
    : resource_(std::move(resource)), watch_(loop, [this](int) { read(); }) {}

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
    auto begun = drbdsetup::engine_client::begin(runtime_, resource_, drbdsetup::now_ms());
    sample_.has_died = !begun && begun.error().code == drbdsetup::error_no_engine &&
                       runtime_.is_started(resource_);
    if (begun && watch_.start((*begun)->descriptor())) {
        client_ = std::move(*begun);
        ucred listener = {};
        socklen_t size = sizeof listener;
        ::getsockopt(client_->descriptor(), SOL_SOCKET, SO_PEERCRED, &listener, &size);
        first_engine_ = listener.pid;
        process_ = open_process(listener.pid, "lockstep-engine");
    }
}

void engine_probe::disconnect() {
    watch_.stop();
    client_.reset();
    process_.reset();
    owes_answer_ = false;
    sample_ = {};
}

void engine_probe::read() {
    auto message = client_->take_available();
    for (; message && *message; message = client_->take_arrived()) {
        if (const auto* const greeting = std::get_if<control::hello>(&**message)) {
            successor_ = greeting->pid != first_engine_ ? static_cast<int>(greeting->pid) : 0;
            process_ = open_process(greeting->pid, "lockstep-engine");
        } else if (auto* const answer = std::get_if<control::reply>(&**message);
                   answer != nullptr && answer->state) {
            sample_ = {std::move(answer->state), 0, false,
                       static_cast<arbiter::instant>(drbdsetup::now_ms() - asked_ms_) *
                           supervision::millisecond,
                       successor_};
            owes_answer_ = false;
        }
    }
    if (!message) {
        disconnect();
    }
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
