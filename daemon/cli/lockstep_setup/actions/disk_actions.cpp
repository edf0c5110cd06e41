#include "daemon/cli/lockstep_setup/actions/disk_actions.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/handlers.hpp"
#include "agent/drbdadm/load.hpp"
#include "agent/drbdmeta/version_probe.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/disk_trial.hpp"
#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/setup/disks.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

template <class Value>
Value own_part(const std::map<std::string, Value>& by_node) {
    const auto found = by_node.find(drbdadm::node_name());
    return found != by_node.end() ? found->second : Value{};
}

std::optional<drbdmeta::metadata_summary> metadata_on(const replica_disk& it) {
    const config::volume volume = it.volume();
    return drbdmeta::summary_of(it.disk, volume.metadata_device(), placement_of(volume), it.minor);
}

// Empty: it is no logical volume. LVM does not take every name of one.
std::string logical_volume_at(const std::string& path) {
    struct stat found = {};
    ::stat(path.c_str(), &found);
    const auto attribute = [&found](const char* name) {
        std::string text =
            read_file_unchanged(fmt::format("/sys/dev/block/{}:{}/dm/{}", major(found.st_rdev),
                                            minor(found.st_rdev), name))
                .value_or("");
        return text.substr(0, text.find('\n'));
    };
    return S_ISBLK(found.st_mode) && attribute("uuid").starts_with("LVM-")
               ? "/dev/mapper/" + attribute("name")
               : "";
}

std::istringstream report_of_lvs(const std::string& volume, const std::string& fields) {
    return std::istringstream(run_to_end({{"lvs", "--noheadings", "--nosuffix", "--units=b",
                                           "--options=" + fields, volume},
                                          {},
                                          {"LC_ALL=C"}})
                                  .output);
}

// A thin volume takes nothing from its group.
void note_volume_group(const std::string& path, disk_state& into) {
    if (const std::string volume = logical_volume_at(path); !volume.empty()) {
        auto words = report_of_lvs(volume, "vg_name,vg_extent_size,vg_free,pool_lv");
        if (std::string pool; words >> into.group >> into.extent_bytes >> into.free_bytes >> pool) {
            into.free_bytes = UINT64_MAX;
        }
    }
}

// Empty if the volume is not thin, or its pool has the room.
std::string pool_warning(const std::string& volume, std::uint64_t added_bytes) {
    std::string group;
    std::string pool;
    if (!(report_of_lvs(volume, "vg_name,pool_lv") >> group >> pool)) {
        return {};
    }
    pool = group + "/" + pool;
    double bytes = 0;
    double used_percent = 0;
    if (!(report_of_lvs(pool, "lv_size,data_percent") >> bytes >> used_percent)) {
        return fmt::format("the free space of the thin pool {} is not known", pool);
    }
    const auto free_bytes = static_cast<std::uint64_t>(bytes * (100 - used_percent) / 100);
    return free_bytes >= added_bytes
               ? ""
               : fmt::format("the thin pool {} has {} MiB free for {} MiB more, and the disk fails "
                             "when the pool is full",
                             pool, free_bytes >> 20U, added_bytes >> 20U);
}

command_words enlarging_command(const std::string& path, std::uint64_t bytes) {
    return {"lvextend", "--size", fmt::format("{}b", bytes), logical_volume_at(path)};
}

result<std::string> content_of_new(const replica_disk& it) {
    std::set<std::string> all;
    const config::volume volume = it.volume();
    const bool is_shared = placement_of(volume).kind == format::placement_kind::indexed;
    for (const std::string& path :
         std::set{it.disk, is_shared ? it.disk : volume.metadata_device()}) {
        auto found =
            setup::check_disk_is_free(path).and_then([&] { return setup::signatures_on(path); });
        if (!found) {
            return tl::unexpected(found.error());
        }
        all.merge(*found);
    }
    if (metadata_on(it)) {
        all.insert("drbd");
    }
    return fmt::to_string(fmt::join(all, " and "));
}

result<disk_state> state_of_disk(const replica_disk& it, bool is_new) {
    disk_state made{size_of_disk(it.disk), size_of_disk(it.volume().metadata_device())};
    note_volume_group(it.disk, made);
    if (is_new) {
        return content_of_new(it).map([&made](std::string content) {
            made.content = std::move(content);
            return made;
        });
    }
    const auto found = metadata_on(it);
    made.slots = found && found->is_v09 ? found->peers : 0;
    return found ? result<disk_state>(made) : fail("it has no metadata that can be read", it.disk);
}

command_words meta_command(const replica_disk& it, bool is_v09, const command_words& command) {
    const config::volume volume = it.volume();
    const format::placement where = placement_of(volume);
    command_words words = {"drbdmeta",
                           "--force",
                           "-",
                           is_v09 ? "v09" : "v08",
                           volume.metadata_device(),
                           where.kind == format::placement_kind::internal ? "internal"
                           : where.kind == format::placement_kind::indexed
                               ? std::to_string(where.index)
                               : "flex-external"};
    words.insert(words.end(), command.begin(), command.end());
    return words;
}

// Null: the resource is down.
nlohmann::json devices_of(const std::string& resource) {
    const nlohmann::json status = json_in(
        run_to_end({{"drbdsetup", "status", "--json", "--statistics", resource}, {}, {}}).output);
    return status.is_array() && !status.empty()
               ? status[0].value("devices", nlohmann::json::array())
               : nlohmann::json();
}

// The number that follows the label in what the program prints; 0 if there is none.
std::uint64_t number_after(std::string_view label, const std::string& printed) {
    const std::size_t at = printed.find(label);
    std::uint64_t number = 0;
    std::istringstream(at == printed.npos ? "" : printed.substr(at + label.size())) >> number;
    return number;
}

std::string output_of(const command_words& words) {
    return run_to_end({words, {}, {"LC_ALL=C"}}).output;
}

struct mounted_file_system {
    std::string device;
    std::string type;
    std::string directory;
    std::uint64_t device_bytes = 0;

    // 0: it is not known. statvfs(2) would leave the file system's own structures out.
    std::uint64_t bytes() const {
        if (type.starts_with("ext")) {
            const std::string said = output_of({"dumpe2fs", "-h", device});
            return number_after("\nBlock count:", said) * number_after("\nBlock size:", said);
        }
        if (type == "xfs") {
            std::string said = output_of({"xfs_growfs", "-n", directory});
            said.erase(0, said.find("\ndata "));
            return number_after("bsize=", said) * number_after("blocks=", said);
        }
        return number_after(" size ",
                            output_of({"btrfs", "filesystem", "show", "--raw", directory}));
    }

    // ext4 leaves out a last group that has no room for its own tables.
    bool has_unused_room() const {
        return bytes() + (std::uint64_t{8} << 20U) + (device_bytes >> 20U) < device_bytes;
    }

    // Empty: its type is not known here.
    command_words growth() const {
        return type.starts_with("ext") ? command_words{"resize2fs", device}
               : type == "xfs"         ? command_words{"xfs_growfs", directory}
               : type == "btrfs" ? command_words{"btrfs", "filesystem", "resize", "max", directory}
                                 : command_words{};
    }
};

std::vector<mounted_file_system> file_systems_on(const nlohmann::json& devices) {
    std::vector<mounted_file_system> all;
    for (const nlohmann::json& each : devices) {
        const std::string device = fmt::format("/dev/drbd{}", each.value("minor", 0U));
        const nlohmann::json found = json_in(
            run_to_end({{"findmnt", "--json", "--list", "--output=FSTYPE,TARGET"}, {}, {}}).output);
        for (const nlohmann::json& mount :
             found.is_object() ? found.value("filesystems", nlohmann::json()) : nlohmann::json()) {
            // Only a block device's mount is examined, because another one may hang.
            const mounted_file_system it{device, mount.value("fstype", ""),
                                         mount.value("target", ""),
                                         each.value("size", std::uint64_t{0}) << 10U};
            if (!it.growth().empty() && setup::is_mounted_at(device, it.directory)) {
                all.push_back(it);
                break;
            }
        }
    }
    return all;
}

} // namespace

replica_disk replica_disk::of(const config::volume& volume) {
    return {volume.minor.value_or(0), volume.disk.value_or(""),
            volume.meta_disk.value_or("internal"), volume.meta_index.value_or("")};
}

config::volume replica_disk::volume() const {
    config::volume made;
    made.disk = disk;
    made.meta_disk = meta_disk;
    made.meta_index = meta_index;
    return made;
}

std::uint64_t usable_bytes(const replica_disk& it, const disk_state& state, std::uint64_t bytes,
                           unsigned slots) {
    const config::volume volume = it.volume();
    return format::lay_out(placement_of(volume),
                           volume.internal_metadata() ? bytes : state.meta_bytes, bytes, {},
                           std::max(slots, 1U))
        .map([](const format::geometry& made) {
            return made.data_sectors_max * format::sector_bytes;
        })
        .value_or(0);
}

result<read_disks::answer> read_disks::run(const apply_here_options&) const {
    answer all;
    for (const replica_disk& each : own_part(disks)) {
        const auto state = state_of_disk(each, are_new);
        if (!state) {
            return tl::unexpected(state.error());
        }
        all.push_back(*state);
    }
    return all;
}

result<read_engine::answer> read_engine::run(const apply_here_options&) const {
    const nlohmann::json devices = devices_of(resource);
    answer made{!devices.is_null(), !devices.is_null()};
    for (const nlohmann::json& each : devices) {
        made.is_up_to_date &= each.value("disk-state", "") == "UpToDate";
        made.device_bytes.push_back(each.value("size", std::uint64_t{0}) << 10U);
    }
    for (const mounted_file_system& each : file_systems_on(devices)) {
        made.file_systems.push_back(fmt::format("{} at {}", each.type, each.directory));
        made.has_unused_room |= measures_file_systems && each.has_unused_room();
        if (!drbdadm::can_be_run(each.growth().front())) {
            made.growth_problem = fmt::format("{} is not installed", each.growth().front());
        }
    }
    return made;
}

result<> enlarge_disks::run(const apply_here_options&) const {
    for (const auto& [path, wanted] : own_part(bytes)) {
        if (auto done = size_of_disk(path) >= wanted ? result<>{}
                                                     : run_quietly(enlarging_command(path, wanted));
            !done) {
            return done;
        }
    }
    return {};
}

result<try_enlargement::answer> try_enlargement::run(const apply_here_options&) const {
    answer warnings;
    for (const auto& [path, bytes] : own_part(wanted.bytes)) {
        command_words trial = enlarging_command(path, bytes);
        trial.insert(trial.begin() + 1, "--test");
        if (const auto tried = run_quietly(trial); !tried) {
            return fail("LVM cannot enlarge it: " + tried.error().what, path,
                        "add disks by vgextend; a mirrored volume needs the room on each leg");
        }
        if (std::string warning = pool_warning(trial.back(), bytes - size_of_disk(path));
            !warning.empty()) {
            warnings.push_back(std::move(warning));
        }
    }
    return warnings;
}

// drbdmeta would convert metadata of the other version, with their old generations.
result<> create_metadata::run(const apply_here_options& how) const {
    run_commands all;
    for (const replica_disk& each : own_part(disks)) {
        const auto found = metadata_on(each);
        if (found && found->device_uuid == uuid) {
            continue;
        }
        if (found) {
            all.commands.push_back(meta_command(each, found->is_v09, {"wipe-md"}));
        }
        all.commands.push_back({"wipefs", "--all", each.disk});
        command_words create = {"create-md", fmt::format("--assign-device-uuid={:016X}", uuid)};
        if (slots != 0) {
            create.push_back(std::to_string(slots));
        }
        all.commands.push_back(meta_command(each, slots != 0, create));
    }
    return all.run(how);
}

// The metadata go last, because they identify the disk.
result<> drop_replica::run(const apply_here_options& how) const {
    run_commands all;
    if (auto down = resource.empty() ? result<>{} : run_quietly({"drbdsetup", "down", resource});
        !down) {
        return down;
    }
    for (const replica_disk& each : own_part(disks)) {
        const auto found = metadata_on(each);
        if (!found || found->device_uuid != uuid) {
            continue;
        }
        if (keeps_data != drbdadm::node_name()) {
            all.commands.push_back({"dd", "if=/dev/zero", "of=" + each.disk, "bs=512K", "count=1",
                                    "conv=fsync,notrunc,nocreat", "oflag=direct"});
        }
        all.commands.push_back(meta_command(each, found->is_v09, {"wipe-md"}));
    }
    return (all.commands.empty() ? result<>{} : setup::check_disk_is_free(own_part(disks)[0].disk))
        .and_then([&] { return all.run(how); });
}

result<> start_replica::run(const apply_here_options& how) const {
    if (is_optional && !run_quietly({how.drbdadm, "-c", how.files.drbd, "sh-dev", resource})) {
        return {};
    }
    return run_quietly({how.drbdadm, "-c", how.files.drbd, "adjust", resource}).and_then([] {
        return has_systemd() ? run_quietly({"systemctl", "--no-reload", "enable", "drbd.service"})
                             : result<>{};
    });
}

result<> add_bitmap_slots::run(const apply_here_options& how) const {
    const auto drbdadm = [&how, this](command_words words) {
        words.insert(words.begin(), {how.drbdadm, "-c", how.files.drbd});
        words.push_back(resource);
        return run_quietly(words);
    };
    const result<> done = drbdadm({"down"}).and_then([&] {
        return drbdadm({"--force", "set-max-peers", fmt::format("--max-peers={}", slots)});
    });
    const result<> started = drbdadm({"adjust"});
    return done ? started : done;
}

result<> grow_file_systems::run(const apply_here_options& how) const {
    run_commands all;
    for (const mounted_file_system& each : file_systems_on(devices_of(resource))) {
        all.commands.push_back(each.growth());
    }
    return all.run(how);
}

} // namespace lockstep::daemon
