#include "daemon/services/containers/volume_store.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/facts/storage_map.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::containers {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view draft_mark = "%from-"; // no key has it

struct used_volume {
    const container* user;
    const mount* its;
};

std::map<std::string, used_volume> volumes_of(std::span<const container> all) {
    std::map<std::string, used_volume> found;
    for (const container& it : all) {
        for (const mount& each : it.mounts) {
            if (each.is == mount::kind::volume && !(it.is_one_off && is_anonymous(each))) {
                found.try_emplace(key_of(it, each), used_volume{&it, &each});
            }
        }
    }
    return found;
}

result<> checked(const std::error_code& failed, const char* what, const std::string& path) {
    return failed ? fail_errno(failed.value(), what, path) : result<>{};
}

result<> sync_file_system(const std::string& path) {
    const owned_fd directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return ::syncfs(directory.get()) == 0
               ? result<>{}
               : fail_errno(errno, "cannot be written to the disk", path);
}

// The engines hide their volumes from other users by the mode of such a directory too.
result<> make_private_directory(const std::string& path) {
    return ::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST
               ? result<>{}
               : fail_errno(errno, "cannot be created", path);
}

} // namespace

std::optional<dev_t> volume_store::device() const {
    const auto storages = facts::storage_map::read();
    struct stat found {};
    return storages && storages->mount_on(directory_) != nullptr &&
                   ::stat(directory_.c_str(), &found) == 0
               ? std::optional(found.st_dev)
               : std::nullopt;
}

std::set<std::string> volume_store::keys() const {
    std::set<std::string> all;
    std::error_code missing;
    for (const auto& each : fs::directory_iterator(path_, missing)) {
        if (each.is_directory(missing)) {
            all.insert(each.path().filename());
        }
    }
    return all;
}

bool volume_store::has_volumes_of(const container& it) const {
    const std::set<std::string> stored = keys();
    return std::ranges::all_of(volumes_of({&it, 1}),
                               [&stored](const auto& each) { return stored.contains(each.first); });
}

std::string volume_store::draft_of(const std::string& key) const {
    utsname node{};
    ::uname(&node);
    return fmt::format("{}{}{}", key, draft_mark, static_cast<const char*>(node.nodename));
}

result<> volume_store::announce(std::span<const container> all) const {
    const std::set<std::string> stored = keys();
    result<> done;
    for (const auto& each : volumes_of(all)) {
        if (!stored.contains(each.first)) {
            done = done.and_then([this] { return make_private_directory(path_); })
                       .and_then([&] {
                           return make_private_directory(path_ + "/" + draft_of(each.first));
                       })
                       .and_then([this] { return sync_file_system(path_); });
        }
    }
    return done;
}

// A directory in the way is from an earlier service on this resource, and is kept.
result<> volume_store::link_copies(std::span<const container> all) const {
    result<> done = make_private_directory(path_);
    for (const auto& [key, volume] : volumes_of(all)) {
        const std::string entry = path_ + "/" + key;
        std::error_code failed;
        if (!done || !fs::is_directory(directory_ + volume.its->source, failed)) {
            continue;
        }
        if (fs::is_directory(fs::symlink_status(entry, failed))) {
            fs::rename(entry, fmt::format("{}%before-{}", entry, std::time(nullptr)), failed);
        }
        fs::remove(entry, failed);
        fs::create_directory_symlink(".." + volume.its->source, entry, failed);
        done = checked(failed, "cannot be created", entry);
    }
    return done.and_then([this] { return sync_file_system(path_); });
}

result<> volume_store::take_one(const std::string& key, const mount& volume) const {
    const std::string entry = path_ + "/" + key;
    const std::string draft = path_ + "/" + draft_of(key);
    std::error_code failed;
    fs::remove(entry, failed); // a link to a copy that is gone
    for (const auto& each : fs::directory_iterator(draft, failed)) {
        fs::remove_all(each, failed);
    }
    const auto copied = daemon::run_to_end(
        {{"cp", "--archive", "--no-target-directory", volume.source, draft}, {}, {}});
    if (!copied.good()) {
        return fail(fmt::format("the volume {} cannot be copied to {}: {}", volume.volume, path_,
                                daemon::cut_at_word(copied.end.text(), 300)));
    }
    return sync_file_system(path_).and_then([&] {
        fs::rename(draft, entry, failed);
        return checked(failed, "cannot be renamed", draft);
    });
}

result<> volume_store::take(std::span<const container> all) const {
    const std::set<std::string> stored = keys();
    result<> done;
    for (const auto& [key, volume] : volumes_of(all)) {
        if (stored.contains(key)) {
            continue;
        }
        const std::string prefix = key + std::string(draft_mark);
        if (const auto draft = stored.lower_bound(prefix);
            draft != stored.end() && draft->starts_with(prefix) && *draft != draft_of(key)) {
            return fail(
                fmt::format("only the node {} has the data of {} in the container {}",
                            draft->substr(prefix.size()), volume.its->destination,
                            volume.user->name),
                {},
                fmt::format("start the service there, or delete {}/{} to start without them", path_,
                            *draft));
        }
        done = done.and_then([this] { return make_private_directory(path_); })
                   .and_then([&, &name = key, &its = *volume.its] { return take_one(name, its); })
                   .and_then([this] { return sync_file_system(path_); });
    }
    return done;
}

result<> volume_store::create_external_volumes(const engine& in) const {
    for (const std::string& key : keys()) {
        if (!key.starts_with(external_prefix) ||
            key.find_first_of("+%", external_prefix.size()) != std::string::npos) {
            continue;
        }
        const std::string name = key.substr(external_prefix.size());
        if (!in.run({"volume", "inspect", name})) {
            if (const auto made = in.run({"volume", "create", name}); !made) {
                return tl::unexpected(made.error());
            }
        }
    }
    return {};
}

// At the first use of a volume, podman gives its directory the owner and mode that the image has
// there. A container without a program takes that first use, before the data are mounted.
result<> volume_store::mount_all(const engine& in, std::span<const container> all) const {
    const auto volumes = volumes_of(all);
    words first_use = {"run", "--rm", "--network=none", "--entrypoint=/lockstep-nothing"};
    std::string image;
    for (const auto& [key, volume] : volumes) {
        if (std::error_code unknown;
            volume.its->is_unused && !fs::is_empty(path_ + "/" + key, unknown)) {
            first_use.push_back(
                fmt::format("--volume={}:/lockstep-{}", volume.its->volume, first_use.size()));
            image = volume.user->image_id;
        }
    }
    if (!image.empty()) {
        first_use.push_back(image);
        (void)in.run(first_use);
    }
    for (const auto& [key, volume] : volumes) {
        const std::string entry = path_ + "/" + key;
        if (::mount(entry.c_str(), volume.its->source.c_str(), nullptr, MS_BIND, nullptr) != 0) {
            return fail_errno(errno, "cannot be mounted at " + volume.its->source, entry);
        }
    }
    return {};
}

result<> volume_store::hide_originals(const inventory& found) const {
    const std::set<std::string> stored = keys();
    for (const auto& [key, volume] : volumes_of(found.own)) {
        if (std::ranges::any_of(found.others, [&name = volume.its->volume](const container& each) {
                return std::ranges::count(each.mounts, name, &mount::volume) != 0;
            })) {
            continue;
        }
        const fs::path source = volume.its->source;
        const fs::path aside =
            source.parent_path() / ("." + source.filename().string() + ".drbdlinks-stale");
        std::error_code failed;
        if (!stored.contains(key) || fs::exists(aside, failed) || fs::is_empty(source, failed) ||
            failed) {
            continue;
        }
        fs::create_directory(aside, source, failed);
        if (::renameat2(AT_FDCWD, source.c_str(), AT_FDCWD, aside.c_str(), RENAME_EXCHANGE) != 0) {
            return fail_errno(errno, "cannot be renamed", source);
        }
    }
    return {};
}

// It does not ask the engine, which may be down.
result<> volume_store::unmount_all() const {
    return facts::storage_map::read().and_then([this](const facts::storage_map& storages) {
        const mounts::mount_entry* const own = storages.mount_on(directory_);
        result<> done;
        for (const mounts::mount_entry& each : storages.mounts()) {
            if (own != nullptr && each.device == own->device && each.target.ends_with("/_data") &&
                ::umount2(each.target.c_str(), MNT_DETACH) != 0 && errno != EINVAL) {
                done = fail_errno(errno, "cannot be unmounted", each.target);
            }
        }
        return done;
    });
}

} // namespace lockstep::containers
