#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "agent/config/sites.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/drbd_options.hpp"

namespace lockstep::doctor {

namespace {

constexpr const char* fenced_by_lockstepd =
    "disk { fencing resource-and-stonith; } handlers { fence-peer \"lockstep fence-peer\"; }";
constexpr const char* fenced_by_pacemaker =
    "disk { fencing resource-and-stonith; } handlers { fence-peer "
    "\"/usr/lib/drbd/crm-fence-peer.9.sh\"; after-resync-target "
    "\"/usr/lib/drbd/crm-unfence-peer.9.sh\"; }";

bool contains(std::string_view text, std::string_view part) {
    return text.find(part) != text.npos;
}

class fencing_check {
public:
    fencing_check(const setup& all, const config::resource& resource, findings& into)
        : all_(all), its_(resource), by_(manager_of(all, resource)),
          command_(handler_of(resource, "fence-peer")), into_(into) {}

    void run() {
        if (!its_.is_mesh()) {
            check_policy();
        } else if (by_ == manager::lockstepd ||
                   fencing_of(its_) != options::fencing::resource_and_stonith) {
            check_quorum();
        }
        if (fencing_of(its_) == options::fencing::dont_care) {
            if (its_.is_mesh()) {
                check_protocol();
            }
            return; // no handler is called
        }
        if (command_.empty()) {
            error("no handler fence-peer: a Primary that loses its peer stays suspended, or "
                  "continues without fencing",
                  remedy());
        } else {
            check_handler();
        }
        check_protocol();
    }

private:
    void check_quorum() {
        const config::option* const given =
            config::find_last_option(its_.resource_options, "quorum");
        const std::string votes = given != nullptr ? given->value.value_or("off") : "off";
        const auto disks = std::ranges::count_if(its_.hosts, [](const auto& host) {
            return !std::ranges::all_of(host->volumes, &config::volume::diskless);
        });
        if (votes != "majority" && votes != "all" &&
            std::strtol(votes.c_str(), nullptr, 10) <= disks / 2) {
            error(fmt::format("quorum is {}: a network partition can cause a split brain", votes),
                  "options { quorum majority; }");
        } else if (votes != "majority" && by_ == manager::lockstepd) {
            error(fmt::format("quorum is {}, so lockstepd does not promote automatically", votes),
                  "options { quorum majority; }");
        }
    }

    void check_policy() {
        switch (fencing_of(its_)) {
        case options::fencing::dont_care:
            error("fencing is dont-care: a lost link can cause a split brain", remedy());
            return;
        case options::fencing::resource_only:
            if (by_ == manager::lockstepd) {
                error("fencing is resource-only, so lockstepd does not promote automatically",
                      remedy());
            } else {
                warning("fencing is resource-only: a Primary goes on writing while its peer may be "
                        "promoted already",
                        remedy());
            }
            return;
        case options::fencing::resource_and_stonith:
            return;
        }
    }

    void check_handler() {
        const bool asks_daemon = contains(command_, "lockstep fence-peer");
        const bool asks_pacemaker =
            contains(command_, "crm-fence-peer") || contains(command_, "stonith_admin-fence-peer");
        const bool has_record = all_.recorded.contains(its_.name);
        if (!has_record && (asks_daemon || by_ == manager::lockstepd)) {
            error("lockstepd keeps no record of the resource on this node: fence-peer gets no "
                  "answer, and I/O stays suspended",
                  fmt::format("lockstep create {} --in-sync NODE, with the node whose disk has the "
                              "data",
                              its_.name));
        } else if (asks_pacemaker && !has_record && by_ != manager::pacemaker) {
            error("fence-peer asks Pacemaker, which does not manage this resource", remedy());
        }
        const bool is_removed = contains(handler_of(its_, "unfence-peer"), "unfence") ||
                                contains(handler_of(its_, "after-resync-target"), "unfence");
        if (contains(command_, "crm-fence-peer") && !has_record && !is_removed) {
            error(
                "fence-peer places a constraint that no handler removes: after the first lost link "
                "the other node is never promoted again",
                "handlers { after-resync-target \"/usr/lib/drbd/crm-unfence-peer.9.sh\"; }");
        }
    }

    void check_protocol() {
        const auto protocol = weakest_protocol_of(its_);
        if (protocol == options::protocol::c ||
            (its_.is_mesh() && config::has_local_failover(its_))) {
            return;
        }
        const std::string text =
            fmt::format("protocol {}: a failover can lose the latest acknowledged writes",
                        protocol == options::protocol::a ? 'A' : 'B');
        if (by_ == manager::lockstepd) {
            error(text + ", and lockstepd does not promote automatically", "net { protocol C; }");
        } else {
            warning(text, "net { protocol C; }");
        }
    }

    const char* remedy() const {
        return by_ == manager::lockstepd ? fenced_by_lockstepd : fenced_by_pacemaker;
    }
    void error(std::string_view what, std::string remedy) {
        into_.error(its_.start.text(), fmt::format("resource {}: {}", its_.name, what),
                    std::move(remedy));
    }
    void warning(std::string_view what, std::string remedy) {
        into_.warning(its_.start.text(), fmt::format("resource {}: {}", its_.name, what),
                      std::move(remedy));
    }

    const setup& all_;
    const config::resource& its_;
    const manager by_;
    const std::string command_;
    findings& into_;
};

// --- devices ---

bool is_fence_device(const cib::resource& each) {
    return each.agent.starts_with("stonith:");
}

void check_pacemaker_devices(const cib::configuration& pacemaker,
                             status::pacemaker_commands commands, findings& into) {
    if (!pacemaker.is_on("stonith-enabled", true)) {
        const std::string name = pacemaker.said_as("stonith-enabled");
        into.error(
            "Pacemaker, " + name,
            "it is false: Pacemaker assumes that an unreachable node is dead, although it may "
            "still write",
            "configure a fence device, then: " + commands.set_property(name, "true"));
    } else if (std::none_of(pacemaker.resources.begin(), pacemaker.resources.end(),
                            is_fence_device) &&
               pacemaker.properties.count("stonith-watchdog-timeout") == 0) {
        into.error(
            "Pacemaker",
            "there is no fence device: after the loss of a node nothing is started elsewhere",
            commands.add_fence_device());
    }
}

// Two nodes without a device have no majority, and nobody takes over.
void check_own_devices(const setup& all, const config::resource& resource, findings& into) {
    if (!all.corosync || all.corosync->nodes.size() != 2 || all.corosync->has_counted_device() ||
        all.accepts_no_failover) {
        return;
    }
    for (const auto* host : named_hosts(resource)) {
        const bool has_device =
            std::any_of(host->names.begin(), host->names.end(), [&](const std::string& name) {
                const auto* const node = all.devices.find_node(name);
                return node != nullptr && !node->methods.empty();
            });
        if (!has_device) {
            into.error(
                "lockstep.conf",
                fmt::format("there are two nodes, and no device can fence {}: its failure causes "
                            "no failover",
                            host->names_text()),
                "add a third node that only votes, a quorum device, or a fencing device: lockstep "
                "invite, add-quorum-device or add-fencing");
        }
    }
}

} // namespace

void check_fencing(const setup& all, findings& into) {
    for (const auto& each : all.drbd.resources) {
        if (is_managed(all, *each)) {
            fencing_check(all, *each, into).run();
        }
    }
}

void check_devices(const setup& all, findings& into) {
    if (all.pacemaker) {
        check_pacemaker_devices(*all.pacemaker, all.commands, into);
        if (!all.fencer_problem.empty()) {
            into.error("Pacemaker's fencer",
                       fmt::format("lockstepd can't use Pacemaker to fence a lost node: {}",
                                   all.fencer_problem),
                       "install the package of Lockstep that was made for this system");
        }
        return;
    }
    for (const auto& each : all.drbd.resources) {
        if (is_managed(all, *each)) {
            check_own_devices(all, *each, into);
            return; // nodes are the same for all
        }
    }
}

} // namespace lockstep::doctor
