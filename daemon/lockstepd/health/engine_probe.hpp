// Asks one Lockstep engine for its state, without ever waiting for it. The in-kernel DRBD has no
// such socket, and gives an empty sample.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "agent/drbdsetup/engine_client.hpp"
#include "daemon/base/loop/descriptor_set.hpp"
#include "daemon/supervision/engine_supervisor.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

class engine_probe {
public:
    engine_probe(daemon::descriptor_set& sockets, std::string resource);
    ~engine_probe() { disconnect(); }
    engine_probe(const engine_probe&) = delete;
    engine_probe& operator=(const engine_probe&) = delete;

    // Silence is the sum of these intervals, so that it does not grow while this daemon hangs.
    void ask(arbiter::instant interval);
    const supervision::engine_sample& sample() const { return sample_; }
    // The engine owes an answer, or has ended.
    bool is_suspect() const { return owes_answer_ || was_lost_ || sample_.has_died; }
    // True once after an answer that differs from the one before, as it does after any I/O.
    bool take_change() { return std::exchange(has_changed_, false); }

    void send(const control::request& what);
    void kill_engine() const;
    void kill_keeper() const;

private:
    void connect();
    void disconnect();
    void read();
    bool take(std::string line);
    void answered();

    const std::string resource_;
    const control::runtime_directory runtime_;
    std::unique_ptr<drbdsetup::engine_client> client_;
    daemon::descriptor_set& sockets_;
    owned_fd process_;     // a pidfd
    int first_engine_ = 0; // the pid that has made the socket
    int successor_ = 0;
    bool owes_answer_ = false;
    bool has_changed_ = false;
    bool was_lost_ = false;  // since the last attempt to connect
    std::string state_line_; // sample_.state was decoded from it; an idle engine repeats it
    std::int64_t asked_ms_ = 0;
    supervision::engine_sample sample_;
};

} // namespace lockstep::probes
