#include "daemon/cli/cman/agent_calls.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>

namespace lockstep::cman {

namespace {

using options = std::map<std::string, std::string>;

// Without those that say nothing.
options given(std::initializer_list<std::pair<const char*, std::string>> all) {
    options made;
    for (const auto& [name, value] : all) {
        if (!value.empty()) {
            made.emplace(name, value);
        }
    }
    return made;
}

std::string or_else(std::string text, const char* otherwise) {
    return text.empty() ? otherwise : std::move(text);
}

std::string program_of(const service_part& script) {
    const std::string file = script.option("file");
    return file.substr(file.rfind('/') + 1);
}

bool is_init_script(const std::string& file) {
    return file.starts_with("/etc/init.d/") || file.starts_with("/etc/rc.d/init.d/");
}

// Most scripts of then are units of systemd now, often by the same name.
agent_call script_call(const service_part& of, const pacemaker_here& here) {
    const std::string name = program_of(of);
    if (name == "drbdlinks") {
        return {"ocf:lockstep:drbdlinks", {}, {}};
    }
    if (name.empty()) {
        return {};
    }
    agent_call script{"lsb:" + name, {}, {}};
    if (!here.find(script.agent).is_missing) {
        return script;
    }
    if (name == "clvmd") {
        return {script.agent, {}, "lvmlockd took its place: see ocf_heartbeat_lvmlockd(7)"};
    }
    if (!is_init_script(of.option("file"))) {
        return {script.agent,
                {},
                fmt::format("Pacemaker finds scripts in /etc/init.d: ln -s {} /etc/init.d/{}",
                            of.option("file"), name)};
    }
    const agent_call unit{"systemd:" + name, {}, {}};
    return here.find(unit.agent).is_missing ? script : unit;
}

agent_call file_system(const service_part& of, const std::string& device, const char* type) {
    return {"ocf:heartbeat:Filesystem",
            given({{"device", device},
                   {"directory", of.option("mountpoint")},
                   {"fstype", or_else(of.option("fstype"), type)},
                   {"options", of.option("options")}}),
            {}};
}

agent_call address_call(const service_part& of) {
    const std::string address = of.option("address");
    const std::size_t slash = std::min(address.find('/'), address.size());
    return {"ocf:heartbeat:IPaddr2",
            given({{"ip", address.substr(0, slash)},
                   {"cidr_netmask", address.substr(std::min(slash + 1, address.size()))},
                   {"nic", of.option("prefer_interface")}}),
            {}};
}

agent_call export_call(const service_part& of, const surroundings& around) {
    return {"ocf:heartbeat:exportfs",
            given({{"clientspec", or_else(of.option("target"), "*")},
                   {"directory", or_else(of.option("path"), around.directory.c_str())},
                   {"fsid", or_else(of.option("fsid"), around.fsid.c_str())},
                   {"options", of.option("options")}}),
            "the NFS server has to run on each node: systemctl enable --now nfs-server"};
}

agent_call machine_call(const service_part& of) {
    // rgmanager looked for the file in a list of directories.
    std::string directory = of.option("path");
    directory.resize(std::min(directory.find(':'), directory.size()));
    while (directory.ends_with('/')) {
        directory.pop_back();
    }
    const std::string file = of.option("xmlfile");
    const std::string uri = of.option("hypervisor_uri");
    const std::string name = of.option("name");
    const std::string config =
        !file.empty() ? file
                      : fmt::format("{}/{}.xml", or_else(directory, "/etc/libvirt/qemu"), name);
    return {"ocf:heartbeat:VirtualDomain",
            given({{"config", config},
                   {"hypervisor", uri == "auto" ? "" : uri},
                   {"migration_transport", "ssh"}}),
            fmt::format("{} has to be there on each node that may run the machine", config)};
}

} // namespace

agent_call call_for(const service_part& of, const surroundings& around,
                    const pacemaker_here& here) {
    if (of.kind == "fs" || of.kind == "clusterfs") {
        return file_system(of, of.option("device"), "auto");
    }
    if (of.kind == "netfs") {
        return file_system(of, of.option("host") + ":" + of.option("export"), "nfs");
    }
    if (of.kind == "lvm") {
        return {
            "ocf:heartbeat:LVM-activate",
            given({{"vgname", of.option("vg_name")},
                   {"lvname", of.option("lv_name")},
                   {"vg_access_mode", "system_id"}}),
            "each node needs system_id_source = \"uname\" in lvm.conf, and the volume group the "
            "id of the node that has it now: vgchange --systemid"};
    }
    if (of.kind == "ip") {
        return address_call(of);
    }
    if (of.kind == "nfsclient") {
        return export_call(of, around);
    }
    if (of.kind == "vm") {
        return machine_call(of);
    }
    return of.kind == "script" ? script_call(of, here) : agent_call{};
}

bool is_only_a_frame(const service_part& of) {
    return of.kind == "nfsexport" || of.kind == "action";
}

bool is_drbd_script(const service_part& of) {
    return of.kind == "script" && is_init_script(of.option("file")) && program_of(of) == "drbd";
}

bool is_cluster_file_system(const service_part& of) {
    return of.kind == "clusterfs";
}

} // namespace lockstep::cman
