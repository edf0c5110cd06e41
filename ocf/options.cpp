#include "ocf/options.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

namespace lockstep::ocf {

namespace {

using enum parameter_type;

constexpr std::array parameter_rows{
    parameter{.name = "drbd_resource",
              .initial = {},
              .title = "Name of the resource",
              .about = "The name of the resource in drbd.conf.",
              .required = true,
              .unique = true},
    parameter{.name = "drbdconf",
              .initial = "/etc/drbd.conf",
              .title = "Configuration file",
              .about = "The path of drbd.conf."},
    parameter{.name = "adjust_master_score",
              .initial = "0 10 1000 10000",
              .title = "Promotion scores",
              .about =
                  R"(Four scores in ascending order. The node gets the first to fourth score when
 1. its disk is Consistent, but not known to be UpToDate,
 2. only the peer has current data,
 3. its data are current, and the peer's state is not known,
 4. its data are current, and it is Primary already or knows the peer's state.
A score of 0 prevents the promotion. A diskless node gets the third or the fourth score minus one.
Pacemaker adds the scores of your location constraints.)"},
    parameter{
        .name = "stop_outdates_secondary",
        .type = boolean,
        .initial = "false",
        .title = "Outdate a Secondary that stops",
        .about =
            R"(When the resource stops here, or has lost its peer, while Pacemaker says that it is
promoted elsewhere, its disk is marked as outdated. The fencing policy in drbd.conf does the same
more reliably, so leave this off if you use one.)"},
    parameter{
        .name = "ignore_missing_notifications",
        .type = boolean,
        .initial = "false",
        .title = "Run without notifications",
        .about =
            R"(Without the clone's notify=true this agent refuses to start: it would learn too late
what happens on the other nodes. Set this parameter to start without notifications.)"},
    parameter{
        .name = "wfc_timeout",
        .type = integer,
        .initial = "5",
        .title = "Seconds to wait for the peer in start",
        .about =
            R"(Start waits at most this long for the connection to the peer. If the value is no
number, start does not wait.)"},
    parameter{
        .name = "remove_master_score_if_peer_primary",
        .initial = "false",
        .title = "No promotion score beside a healthy Primary",
        .about =
            R"(true: a node that sees its peer as Primary, with current data, does not ask to be
promoted. After the Primary's death it does so only when the connection has timed out and the next
monitor has run. unexpected: only if Pacemaker does not know of that Primary. false: the peer's role
does not matter.)"},
    parameter{
        .name = "fail_promote_early_if_peer_primary",
        .type = boolean,
        .initial = "false",
        .title = "Try once to promote beside a Primary",
        .about =
            R"(A promotion that fails because the peer is Primary is tried again for a while, since
the peer may have died a moment ago. This parameter turns the retries off.)"},
    parameter{.name = "unfence_if_all_uptodate",
              .type = boolean,
              .initial = "false",
              .title = "Call unfence-peer when all disks are current",
              .about =
                  R"(A Primary whose disks are all UpToDate, here and at the peer, calls the handler
unfence-peer at each monitor, in case a constraint was left behind.)"},
    parameter{
        .name = "unfence_extra_args",
        .initial = "--quiet --flock-required --flock-timeout 0 --unfence-only-if-owner-match",
        .title = "Options for unfence-peer",
        .about = R"(The handler finds them in its environment, as OCF_RESKEY_unfence_extra_args.)"},
    parameter{
        .name = "require_drbd_module_version_ge",
        .initial = "8.0.0",
        .title = "Lowest version of DRBD",
        .about =
            R"(The resource does not start with an older version. Lockstep counts as 8.4.11.)"},
    parameter{.name = "require_drbd_module_version_lt",
              .initial = "10.0.0",
              .title = "First version of DRBD that is too new",
              .about = R"(The resource does not start with this version or a later one.)"},
    parameter{.name = "connect_only_after_promote",
              .type = boolean,
              .initial = "false",
              .title = "Connect to the peer only when promoted",
              .about = R"(Start attaches the disks, and leaves the network to promote.)"},
};

using namespace std::chrono_literals;

constexpr std::array actions{
    action_entry{"start", action::start, 240s, {}, {}},
    action_entry{"reload", action::reload, 30s, {}, {}},
    // OCF 1.1's name for it. The schema of resource-agents does not know it yet.
    action_entry{"reload-agent", action::reload, 30s, {}, {}, false},
    action_entry{"promote", action::promote, 90s, {}, {}},
    action_entry{"demote", action::demote, 90s, {}, {}},
    action_entry{"notify", action::notify, 90s, {}, {}},
    action_entry{"stop", action::stop, 100s, {}, {}},
    action_entry{"monitor", action::monitor, 20s, 20s, "Unpromoted"},
    action_entry{"monitor", action::monitor, 20s, 10s, "Promoted"},
    action_entry{"status", action::monitor, 20s, {}, {}, false},
    action_entry{"meta-data", action::meta_data, 5s, {}, {}},
    action_entry{"validate-all", action::validate_all, 20s, {}, {}},
    action_entry{"usage", action::usage, 5s, {}, {}, false},
};

} // namespace

std::span<const parameter> all_parameters() {
    return parameter_rows;
}

std::span<const action_entry> all_actions() {
    return actions;
}

const action_entry* find_action(std::string_view name) {
    const auto found = std::ranges::find(actions, name, &action_entry::name);
    return found == actions.end() ? nullptr : &*found;
}

std::string usage() {
    std::string names;
    for (const action_entry& each : actions) {
        if (names.find(each.name) == std::string::npos) {
            names += fmt::format("{}{}", names.empty() ? "" : "|", each.name);
        }
    }
    return fmt::format("usage: drbd {{{}}}, with the parameters in the environment", names);
}

} // namespace lockstep::ocf
