// All that the daemon's core asks of its host, which is lockstepd or the simulator. The host
// carries the effects out, and answers with the events of daemon/core/events.hpp.
// Effects of one kind keep their order. A store must be durable before any later message is sent,
// or any later command runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "agent/daemon_client/request.hpp"
#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/config/version.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

using client_number = std::uint64_t; // a program that waits for an answer; never given twice
using ticket = std::uint64_t;        // it connects an effect with the event that answers it
using group_message = std::variant<arbiter::message, supervision::message, apply::message>;

namespace effects {

// The answer is ledger_stored.
struct store_ledger {
    arbiter::ledger_state state;
    std::uint8_t format = 0;
};
// Whether a later daemon is to connect the resource again.
struct store_dropped_link {
    std::string resource;
    bool is_dropped = false;
};
struct store_notes {
    supervision::kept_notes notes;
};
// To all members of the group, this one included.
struct send {
    group_message what;
    std::uint8_t format = 0;
};
// The commands for one resource run one after the other. The answer is command_ended.
struct run_command {
    ticket number = 0;
    std::string resource;
    arbiter::engine_command what = arbiter::engine_command::connect;
};
// The answer is task_ended.
struct run_task {
    enum class kind : std::uint8_t {
        store_standby,
        clear_standby,
        read_file, // the input is its path
        reload,    // of drbd.conf and lockstep.conf; the event `configured` precedes its end
        // These are the actions of daemon/cli/lockstep_setup/apply_here.hpp.
        check_version,
        store_version,
        load_version,
        install_version,
        adjust_engines,
        complete_version,
        reconnect_engines,
        node_task,
        sync_services, // writes back the file systems of the resource that the input names
        reboot,
    };

    ticket number = 0;
    kind what = kind::read_file;
    std::string input;
};
// See services/steps/service_chain.hpp. The answer to each is services_reported.
struct order_services {
    enum class kind : std::uint8_t {
        replace, // by `steps`; what runs is left as it is
        forget,  // likewise, by nothing
        start,
        stop,
        pause,
        hold_starts,
        allow_starts,
        restart, // `step` and the later ones
    };

    std::string resource;
    kind what = kind::stop;
    arbiter::instant not_before = 0; // of a start, for the steps that clients reach the node by
    std::size_t step = 0;
    std::vector<services::service_step> steps{};
};
// The answer is node_fenced.
struct fence {
    arbiter::node_id node = 0;
    std::chrono::milliseconds after{};
};
// It replaces the previous one. The answer is timer_expired.
struct set_timer {
    arbiter::instant when = arbiter::never;
};
struct reply {
    client_number who = 0;
    answer what;
};
struct log {
    bool is_error = false;
    std::string line;
};
// For the host's observers: notifications and Pacemaker.
struct state_changed {
    std::vector<supervision::failover> failovers; // that have ended on this node
};

} // namespace effects

using effect =
    std::variant<effects::store_ledger, effects::store_dropped_link, effects::store_notes,
                 effects::send, effects::run_command, effects::run_task, effects::order_services,
                 effects::fence, effects::set_timer, effects::reply, effects::log,
                 effects::state_changed>;

} // namespace lockstep::daemon
