#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/drbd_options.hpp"
#include "daemon/pacemaker/cib/duration.hpp"

namespace lockstep::doctor {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

double seconds_of(milliseconds time) {
    return std::chrono::duration<double>(time).count();
}

// The survivor can't be promoted while its engine believes that the peer lives. lockstepd has it
// look as soon as corosync has lost a node; without it nobody does.
void check_detection(const setup& all, const config::resource& resource, findings& into) {
    const bool is_looked_for =
        all.recorded.contains(resource.name) || all.by_lockstepd.contains(resource.name);
    if (!all.corosync || is_looked_for) {
        return;
    }
    const auto net = net_options_of(resource);
    const milliseconds link = seconds(net.ping_int_s) + milliseconds(100 * net.ping_timeout_ds);
    const milliseconds cluster = all.corosync->detection();
    if (link > cluster) {
        into.warning(
            resource.start.text(),
            fmt::format("resource {}: the link may take {:.1f} s to notice that the peer is "
                        "dead, corosync takes {:.1f} s: the service waits for the link",
                        resource.name, seconds_of(link), seconds_of(cluster)),
            "net { ping-int 1; }");
    }
}

void check_patience(const setup& all, const config::resource& resource, findings& into) {
    const std::string command = handler_of(resource, "fence-peer");
    if (!all.pacemaker || command.find("crm-fence-peer") == command.npos) {
        return;
    }
    const auto set = all.pacemaker->properties.find("stonith-timeout");
    constexpr milliseconds usual = seconds(60);
    const milliseconds shot = set != all.pacemaker->properties.end()
                                  ? cib::duration_of(set->second).value_or(usual)
                                  : usual;
    const seconds patience = patience_of(command).for_peer;
    if (patience <= shot) {
        into.warning(resource.start.text(),
                     fmt::format("resource {}: fence-peer waits {} s for a peer to be fenced, and "
                                 "Pacemaker may take {:.0f} s for that ({})",
                                 resource.name, patience.count(), seconds_of(shot),
                                 all.pacemaker->said_as("stonith-timeout")),
                     fmt::format("fence-peer \"... --timeout {:.0f}\"", seconds_of(shot) * 3 / 2));
    }
}

// Corosync's own times: it starts with most of them.
void check_membership(const corosync_conf& conf, findings& into) {
    const milliseconds least = conf.whole_token() * 12 / 10;
    const milliseconds consensus = conf.consensus.value_or(least);
    if (conf.join && *conf.join > consensus) {
        into.corosync_error(
            conf.file,
            fmt::format("join is {} ms, and consensus {} ms: corosync does not start",
                        conf.join->count(), consensus.count()),
            "take out the line join");
    }
    if (consensus < least && conf.nodes.size() != 2) {
        into.warning(
            conf.file,
            fmt::format("consensus is {} ms, and a token may take {} ms: nodes may agree on "
                        "a membership before all have answered",
                        consensus.count(), conf.whole_token().count()),
            fmt::format("take out the line consensus: it is {} ms then", least.count()));
    }
}

} // namespace

void check_times(const setup& all, findings& into) {
    if (all.corosync) {
        check_membership(*all.corosync, into);
    }
    for (const auto& each : all.drbd.resources) {
        if (is_managed(all, *each)) {
            check_detection(all, *each, into);
            check_patience(all, *each, into);
        }
    }
}

} // namespace lockstep::doctor
