#include "daemon/cli/lockstep_setup/actions/local_service.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/setup/disks.hpp"
#include "daemon/cli/transfer/file_tree.hpp"

namespace lockstep::daemon {

namespace {

constexpr const char* new_suffix = ".lockstep-new";

// From the resource at `mounted` to the local paths with that suffix. The whole comes first.
std::vector<copied_tree> parts_of(const local_copy& it, const std::string& mounted,
                                  const std::string& suffix) {
    std::vector<copied_tree> all = {
        {mounted, it.directory + suffix, {"/lost+found", "/.lockstep-copy"}}};
    for (const auto& [source, below] : it.links) {
        all.front().excluded.insert(below);
        all.push_back({mounted + below, source + suffix});
    }
    return all;
}

std::string private_mount_point(const local_copy& it) {
    return "/run/lockstep-retire-" + it.resource;
}

result<> unmount_privately(const local_copy& it) {
    const std::string directory = private_mount_point(it);
    return (setup::is_mounted_at(it.device, directory) ? run_quietly({"umount", directory})
                                                       : result<>{})
        .map([&directory] { ::rmdir(directory.c_str()); });
}

result<> with_mounted(driver& with, const local_copy& it, const auto& use) {
    const std::string directory = private_mount_point(it);
    const result<> done =
        await_stop{it.resource}
            .run(with)
            .and_then([&] { return promote_here(with, it.resource); })
            .and_then([&] {
                return setup::is_mounted_at(it.device, directory)
                           ? result<>{}
                           : run_quietly({"mount", "--mkdir", "-t", it.type, it.device, directory});
            })
            .and_then([&] { return use(directory); });
    const result<> released = unmount_privately(it);
    return done ? released : done;
}

result<> move_into_place(const std::string& path, const std::string& old_suffix) {
    if (!has_entry_at(path + new_suffix)) {
        return {};
    }
    return (::rmdir(path.c_str()) == 0 || !has_entry_at(path)
                ? result<>{}
                : rename_entry(path, path + old_suffix))
        .and_then([&] { return rename_entry(path + new_suffix, path); });
}

result<> move_out_of_place(const std::string& path, const std::string& old_suffix) {
    return (has_entry_at(path + new_suffix) || !has_entry_at(path)
                ? result<>{}
                : rename_entry(path, path + new_suffix))
        .and_then([&] {
            return has_entry_at(path + old_suffix) ? rename_entry(path + old_suffix, path)
                                                   : result<>{};
        });
}

std::string address_unit_text(const local_units& it) {
    std::string text = fmt::format("[Unit]\nDescription=The address of the former resource {}\n"
                                   "Wants=network-online.target\nAfter=network-online.target\n"
                                   "Before={}\n\n[Service]\nType=oneshot\nRemainAfterExit=yes\n",
                                   it.service.resource, fmt::join(it.service.started, " "));
    for (const auto& each : it.addresses) {
        text += fmt::format("ExecStart=ip address replace {0}\nExecStop=-ip address delete {0}\n",
                            fmt::join(each, " "));
    }
    return text + "\n[Install]\nWantedBy=multi-user.target\n";
}

} // namespace

result<read_free_space::answer> read_free_space::run(const apply_here_options&) const {
    answer sizes;
    for (const copied_tree& each :
         needed.empty() ? parts_of(copy, copy.directory, "") : std::vector<copied_tree>{}) {
        sizes[each.to] = transfer::measure_tree(each.from).bytes;
        if (each.to != copy.directory) {
            sizes[copy.directory] -= std::min(sizes[copy.directory], sizes[each.to]);
        }
    }
    std::map<dev_t, std::uint64_t> taken;
    for (const auto& [path, bytes] : needed) {
        const std::string parent = std::filesystem::path(path).parent_path();
        struct stat place = {};
        struct statvfs room = {};
        if (::stat(parent.c_str(), &place) != 0 || ::statvfs(parent.c_str(), &room) != 0) {
            return fail_errno(errno, "cannot read its free space", parent);
        }
        if (has_entry_at(path + new_suffix)) {
            return fail("it is in the way", path + new_suffix, "move it away");
        }
        if ((taken[place.st_dev] += bytes) > room.f_bavail * room.f_frsize) {
            return fail(
                fmt::format("the service's files take {} MiB there, but it has room for {} MiB",
                            (taken[place.st_dev] >> 20U) + 1, room.f_bavail * room.f_frsize >> 20U),
                parent, "make room, or keep the service on another node");
        }
    }
    return sizes;
}

result<> copy_out_early::run(driver& with) const {
    return setup::is_mounted_at(copy.device, copy.directory)
               ? copy_while_in_use(with, parts_of(copy, copy.directory, new_suffix))
               : result<>{};
}

result<> copy_out_rest::run(driver& with) const {
    return with_mounted(with, copy, [&](const std::string& mounted) {
        return copy_exactly(with, parts_of(copy, mounted, new_suffix));
    });
}

result<> discard_local_copy::run(const apply_here_options&) const {
    result<> done = unmount_privately(copy);
    for (const copied_tree& each : parts_of(copy, {}, new_suffix)) {
        done = done.and_then([&each] { return remove_entry(each.to); });
    }
    return done;
}

result<> switch_files::run(const apply_here_options&) const {
    result<> done;
    for (const copied_tree& each : parts_of(copy, {}, {})) {
        done = done.and_then([&] {
            return (is_inverse ? move_out_of_place : move_into_place)(each.to, copy.old_suffix);
        });
    }
    return done;
}

result<> return_local_copy::run(driver& with) const {
    return with_mounted(with, copy, [&](const std::string& mounted) {
        std::vector<copied_tree> parts = parts_of(copy, mounted, {});
        for (copied_tree& each : parts) {
            std::swap(each.from, each.to);
        }
        return copy_exactly(with, parts);
    });
}

std::string local_units::address_unit() const {
    return fmt::format("{}-address.service", service.resource);
}

result<> start_local_service::run(driver&) const {
    const apply_here_options here;
    run_commands all;
    if (!has_systemd()) {
        for (const auto& each : units.addresses) {
            all.commands.push_back({"ip", "address", "replace"});
            std::ranges::copy(each, std::back_inserter(all.commands.back()));
        }
        return remove_service_files::of(units.service).run(here).and_then([&] {
            return all.run(here);
        });
    }
    std::vector<std::string> wanted = units.service.started;
    result<> done;
    if (!units.addresses.empty()) {
        wanted.insert(wanted.begin(), units.address_unit());
        done = write_node_file(
            {"/etc/systemd/system/" + units.address_unit(), {address_unit_text(units)}, 0644});
    }
    done = done.and_then([&] { return remove_service_files::of(units.service).run(here); });
    for (const std::string& each : units_with(wanted, "LoadState", "loaded")) {
        all.commands.push_back({"systemctl", "--no-reload", "enable", each});
        all.commands.push_back({"systemctl", "start", each});
    }
    return done.and_then([&] { return all.run(here); }).map(sync_unit_files);
}

result<> stop_local_service::run(driver& with) const {
    node_task task = units.service;
    task.nodes = {with.self()};
    std::ranges::copy(task.required, std::back_inserter(task.disabled));
    const std::string file = "/etc/systemd/system/" + units.address_unit();
    const result<> removed =
        has_entry_at(file) && has_systemd()
            ? run_quietly({"systemctl", "disable", "--now", units.address_unit()})
                  .and_then([&file] { return remove_entry(file); })
            : result<>{};
    for (command_words each : units.addresses) {
        each.insert(each.begin(), {"ip", "address", "delete"});
        (void)run_quietly(each); // its unit has usually removed it
    }
    return removed.and_then([&] { return prepare_nodes{task}.run(with); });
}

} // namespace lockstep::daemon
