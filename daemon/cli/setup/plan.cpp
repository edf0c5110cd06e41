#include "daemon/cli/setup/plan.hpp"

#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/setup/keys.hpp"

namespace lockstep::setup {

namespace {

void add_units(plan& to, const answers& wanted, const survey& here) {
    if (wanted.failover == "lockstepd") {
        if (here.cluster.empty() || !here.corosync_difference.empty()) {
            to.commands.push_back({"systemctl", "restart", "corosync"});
        }
        to.commands.push_back(
            {"systemctl", "enable", "--now", "corosync", "lockstepd", "lockstep-leave"});
    }
    if (wanted.is_beside_lockstepd) {
        to.commands.push_back({"systemctl", "enable", "--now", "lockstepd"});
    }
    // Last, because without lockstepd this unit makes a boot wait for the peer.
    if (wanted.failover != "pacemaker" && !wanted.disk_of(here.host).empty()) {
        to.commands.push_back({"systemctl", "enable", "drbd"});
    }
}

std::string text_of_takeover(const plan& what, const answers& wanted) {
    std::string text;
    if (!wanted.nodes[0].fencing.empty()) {
        text += fmt::format("{} adds the fencing devices to /etc/lockstep.conf.\n",
                            wanted.nodes[0].name);
    }
    if (!wanted.quorum_device.empty()) {
        text += fmt::format("{} gets a certificate from {} by ssh, and adds that quorum device to "
                            "corosync.conf.\n",
                            wanted.nodes[0].name, wanted.quorum_device);
    }
    if (what.lacks_failover) {
        text +=
            wanted.failover == "manual"
                ? "\nNothing will fail over: a person must promote the other node.\n"
                : "\nNothing will fail over: neither of two nodes has a majority alone. Each of "
                  "these commands changes that later:\n"
                  "    lockstep invite NODE\n"
                  "    lockstep add-quorum-device HOST\n"
                  "    lockstep add-fencing NODE DEVICE NODE DEVICE\n";
    }
    return text;
}

} // namespace

std::vector<command> commands_for_disk(const std::string& resource, const disk_use& use,
                                       disk_content disk, std::uint64_t generation) {
    std::vector<command> all;
    const bool is_v09 = use.is_in_mesh || (use.has_spare_slots && disk == disk_content::nothing);
    command create{"drbdadm", "create-md", resource};
    // The inverse of a change knows its metadata by their UUID, so they must never lack it.
    if (use.device_uuid != 0 || is_v09 != use.is_in_mesh) {
        create = {"drbdmeta",
                  use.minor,
                  is_v09 ? "v09" : "v08",
                  use.path,
                  "internal",
                  "create-md",
                  fmt::format("--assign-device-uuid={:016X}",
                              use.device_uuid != 0 ? use.device_uuid : generation | 1U)};
        if (is_v09) {
            create.emplace_back(bitmap_slots);
        }
    } else if (use.is_in_mesh) {
        create.push_back(std::string("--max-peers=") + bitmap_slots);
    }
    if (disk == disk_content::nothing) {
        all.push_back(create);
    } else if (disk == disk_content::data) {
        create.insert(create.begin() + 1, "--force");
        all.push_back(create);
        // Current before it meets its peer: then it is not overwritten even by one that was told to
        // be the first as well.
        all.push_back({"drbdmeta", "--force", use.minor, use.is_in_mesh ? "v09" : "v08", use.path,
                       "internal", "set-gi", fmt::format("{:016X}:0:0:0:1:1", generation)});
        if (use.is_in_mesh) {
            all.back().emplace_back("--node-id=0");
        }
    }
    all.push_back({"drbdadm", "adjust", resource});
    return all;
}

plan plan_for(const answers& wanted, const survey& here, std::vector<planned_file> files,
              disk_content disk) {
    plan made{commands_for_keys(wanted, here), std::move(files), {}};
    if (!wanted.disk_of(here.host).empty()) {
        made.commands = commands_for_disk(
            wanted.resource,
            {.path = wanted.disk_of(here.host),
             .minor = wanted.minor,
             .is_in_mesh = wanted.is_mesh(),
             .has_spare_slots = wanted.has_spare_slots || founds_secure_cluster(wanted, here)},
            disk, here.generation);
        made.brings_data = disk == disk_content::data;
    }
    made.loads_clone = wanted.failover == "pacemaker";
    made.lacks_failover = wanted.members().size() == 2 && here.cluster.size() <= 2 &&
                          wanted.failover != "pacemaker" && !wanted.has_takeover_means() &&
                          !here.has_takeover_means;
    if (here.has_systemd) {
        add_units(made, wanted, here);
    }
    return made;
}

std::string text_of(const plan& what, const answers& wanted) {
    using way = planned_file::way;
    std::string text = what.key_commands.empty() ? "" : "\nCreate the keys:\n";
    for (const command& each : what.key_commands) {
        text += fmt::format("    {}\n", fmt::join(each, " "));
    }
    for (const planned_file& each : what.files) {
        text += fmt::format("\n{} {}{}:\n", each.how == way::append ? "Add to" : "Write", each.path,
                            each.how == way::beside_example
                                ? fmt::format("; the example there is kept as *{}", example_suffix)
                                : "");
        std::istringstream lines(each.text);
        for (std::string line; std::getline(lines, line);) {
            text += line.empty() ? "" : "    " + line + "\n";
        }
    }
    text += what.commands.empty() ? "" : "\nRun:\n";
    for (const command& each : what.commands) {
        text += fmt::format("    {}\n", fmt::join(each, " "));
    }
    return text +
           fmt::format("\nThen, unless the resource has data already, {} of {} is copied "
                       "over {} of {}{}.\n",
                       wanted.nodes[0].disk, wanted.nodes[0].name, wanted.nodes[1].disk,
                       wanted.nodes[1].name,
                       wanted.is_mesh() ? fmt::format(" and {} of {}", wanted.nodes[2].disk,
                                                      wanted.nodes[2].name)
                                        : "") +
           (what.loads_clone ? fmt::format("At last {} loads {} into Pacemaker.\n",
                                           wanted.nodes[0].name, pacemaker_file_of(wanted))
                             : "") +
           text_of_takeover(what, wanted);
}

std::string what_comes_next(const plan& what, const answers& wanted) {
    const std::string use = fmt::format(
        "Use /dev/drbd{} where it is Primary, and never the disk below it.\n", wanted.minor);
    if (what.loads_clone) {
        return use +
               fmt::format("{} your services with ms_{}:Promoted, as pacemaker.md shows.\n",
                           wanted.has_daemons() ? "Run lockstep add, or colocate" : "Colocate",
                           wanted.resource);
    }
    return use + (wanted.failover == "lockstepd" ? "Give it a service by lockstep add, or in "
                                                   "/etc/lockstep.conf: see lockstep.conf(5).\n"
                                                 : "");
}

} // namespace lockstep::setup
