#include "daemon/cli/lockstep_setup/add_copy.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/setup/commissioning.hpp"
#include "daemon/cli/transfer/copy_record.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "daemon/cli/transfer/file_tree.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

namespace fs = std::filesystem;
using transfer::copy_action;
using transfer::fingerprints;

// An interrupted mkfs leaves data without a signature, so a note says that they are ours.
std::string mkfs_note_of(const std::string& resource) {
    return fmt::format("{}/mkfs-{}", setup_files().state_directory, resource);
}

// Whether the disk has the file system already. The engine bypasses the cache of a backing disk.
result<bool> has_file_system(const std::string& disk, const services::mount_step& mount,
                             const std::string& resource, bool is_new) {
    const owned_fd device(::open(disk.c_str(), O_RDONLY | O_CLOEXEC));
    ::posix_fadvise(device.get(), 0, 0, POSIX_FADV_DONTNEED);
    return setup::signatures_on(disk).and_then([&](std::set<std::string> found) -> result<bool> {
        found.erase("drbd");
        std::array<char, 4096> block{};
        std::error_code ignored; // a missing note is the usual case
        const bool is_blank =
            ::read(device.get(), block.data(), block.size()) > 0 && block == decltype(block){};
        if (found.contains(mount.type) ||
            (found.empty() && (is_blank || fs::exists(mkfs_note_of(resource), ignored)))) {
            return !found.empty();
        }
        return fail(fmt::format("it holds {}, which a new file system would overwrite",
                                found.empty() ? "unknown data" : *found.begin()),
                    disk,
                    fmt::format("{}if nobody needs that: {}; then repeat the command",
                                found.empty() ? ""
                                              : "to keep a file system, write its type in the step "
                                                "'mount' of a copy of the recipe; ",
                                is_new ? "blkdiscard --force --zeroout --length 1M " + disk
                                       : fmt::format("mkfs -t {} {}", mount.type, mount.device)));
    });
}

class data_copy {
public:
    explicit data_copy(const add_plan& plan)
        : plan_(plan), links_(plan.service.links), mount_(plan.service.mount()),
          links_file_(recipe::links_file_of(plan.preparation.resource)),
          record_file_(mount_.directory + "/.lockstep-copy") {}

    // The first look keeps the service running if the second one is sure to refuse.
    result<> carry_out(const std::function<result<>()>& stop_service) {
        const result<> done =
            mount()
                .and_then([this] { return examine(); })
                .and_then(stop_service)
                .and_then([this] { return drbdlinks("stop"); })
                .and_then([this] { return examine(); })
                .and_then([this] { return action_ == copy_action::copy ? copy() : resume(); })
                .and_then([this] { return initialize(); });
        const result<> released = is_mounted() && !has_links_up()
                                      ? setup::run_all({{"umount", mount_.directory}})
                                      : result<>{};
        return done ? released : done;
    }

private:
    bool is_mounted() const { return setup::is_mounted_at(mount_.device, mount_.directory); }

    bool has_links_up() const {
        return std::ranges::any_of(
            links_, [](const auto& each) { return transfer::original_of(each) != each; });
    }

    result<> mount() const {
        return is_mounted() ? result<>{}
                            : setup::run_all({{"mount", "--mkdir", "-t", mount_.type, mount_.device,
                                               mount_.directory}});
    }

    result<> drbdlinks(const std::string& verb) const {
        return setup::run_all({{"drbdlinks", "-c", links_file_, verb}});
    }

    struct side {
        fingerprints prints;
        std::uint64_t bytes = 0;
        std::uint64_t files = 0;

        void add(const std::string& link, const std::string& path) {
            if (const transfer::file_tree tree = transfer::measure_tree(path); tree.files != 0) {
                prints[link] = tree.fingerprint;
                bytes += tree.bytes;
                files += tree.files;
            }
        }
    };

    side originals() const {
        side made;
        for (const std::string& each : links_) {
            made.add(each, transfer::original_of(each));
        }
        return made;
    }

    // An earlier run may have had other links. Its copies count in place of those that they
    // overlap.
    side copies() const {
        side made;
        for (const auto& [link, print] : record_.copies) {
            made.add(link, mount_.directory + link);
        }
        const fingerprints earlier = made.prints;
        for (const std::string& link : links_) {
            if (std::ranges::none_of(earlier, [&link](const auto& each) {
                    return transfer::is_within(link, each.first) ||
                           transfer::is_within(each.first, link);
                })) {
                made.add(link, mount_.directory + link);
            }
        }
        return made;
    }

    result<> examine() {
        record_ = read_file_unchanged(record_file_)
                      .and_then(transfer::decode_copy_record)
                      .value_or(transfer::copy_record{});
        originals_ = originals();
        copies_ = copies();
        action_ = plan_.uses_copy
                      ? copy_action::resume
                      : transfer::action_for(record_, originals_.prints, copies_.prints);
        if (action_ == copy_action::refuse) {
            return refuse_copy(copies_.prints);
        }
        return action_ == copy_action::copy ? check_space() : result<>{};
    }

    result<> refuse_copy(const fingerprints& found) const {
        std::string places;
        for (const auto& [link, print] : found) {
            places += fmt::format("\n  {} on this node, and {}{}", link, mount_.directory, link);
        }
        return fail(
            "it holds a copy of the service's files that may have been in use, so either side may "
            "have newer data:" +
                places,
            mount_.device,
            fmt::format(
                "mount it at {} and compare them. To serve the copy, repeat the command with "
                "--use-copy; to serve this node's files, delete the copy and repeat it",
                mount_.directory));
    }

    result<> check_space() const {
        struct statvfs room = {};
        if (::statvfs(mount_.directory.c_str(), &room) != 0) {
            return fail_errno(errno, "cannot read its free space", mount_.directory);
        }
        const std::string remedy =
            "enlarge the resource and its file system, and repeat the command";
        if (const std::uint64_t bytes = room.f_bavail * room.f_frsize + copies_.bytes;
            originals_.bytes > bytes) {
            return fail(fmt::format("the service's files take {} MiB, but it has room for {} MiB",
                                    (originals_.bytes >> 20U) + 1, bytes >> 20U),
                        mount_.device, remedy);
        }
        if (const std::uint64_t files = room.f_favail + copies_.files;
            room.f_files != 0 && originals_.files > files) {
            return fail(fmt::format("the service has {} files, but it has inodes for {}",
                                    originals_.files, files),
                        mount_.device, remedy);
        }
        return {};
    }

    // The record must never claim more than the disk holds.
    result<> save(transfer::copy_record record) {
        record_ = std::move(record);
        const owned_fd directory(
            ::open(mount_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (::syncfs(directory.get()) != 0) {
            return fail_errno(errno, "cannot write the copy to the disk", mount_.directory);
        }
        return replace_file(record_file_, transfer::encode(record_));
    }

    // The name says that it is no copy any more, in case the removal is interrupted.
    result<> discard(const std::string& link) const {
        const fs::path path = mount_.directory + link;
        const fs::path aside = path.string() + ".drbdlinks-copy";
        std::error_code failed;
        fs::remove_all(aside, failed);
        fs::rename(path, aside, failed);
        if (failed || fs::remove_all(aside, failed) == 0 || failed) {
            return fail_errno(failed.value(), "cannot remove the earlier copy", path);
        }
        for (fs::path parent = path.parent_path();
             parent != mount_.directory && ::rmdir(parent.c_str()) == 0;) {
            parent = parent.parent_path();
        }
        return {};
    }

    // drbdlinks skips a destination that exists.
    result<> discard_copies() {
        result<> done;
        for (const auto& each : copies_.prints) {
            fmt::print("Removing the copy of {} that an earlier run has made.\n", each.first);
            done = done.and_then([&] { return discard(each.first); });
        }
        record_ = {};
        return done.and_then([this] {
            const fingerprints left = copies().prints;
            return left.empty() ? result<>{} : refuse_copy(left);
        });
    }

    result<> check_originals() const {
        const fingerprints now = originals().prints;
        for (const auto& each : originals_.prints) {
            if (std::ranges::count(now, each) == 0) {
                return fail("something has changed it during the copy", each.first,
                            "stop what writes there, and repeat the command");
            }
        }
        return {};
    }

    result<> copy() {
        return discard_copies()
            .and_then([this] {
                return save({originals_.prints, originals_.prints, false});
            })
            .and_then([this] { return drbdlinks("initialize_shared_storage"); })
            .and_then([this] {
                return save({originals_.prints, copies().prints, true});
            })
            .and_then([this] { return check_originals(); });
    }

    result<> resume() const {
        fmt::print("Using the copy that {} holds.\n", mount_.device);
        return drbdlinks("initialize_shared_storage");
    }

    // Only a copy that this run has made is known to hold nothing but the work of `add`.
    result<> initialize() {
        result<> done = drbdlinks("start");
        for (const std::string& each : plan_.service.initializers) {
            done = done.and_then([&each] { return setup::run_shell(each); });
        }
        const result<> noted = drbdlinks("stop").and_then([this] {
            return action_ == copy_action::copy ? save({originals_.prints, copies().prints, false})
                                                : result<>{};
        });
        return done ? noted : done;
    }

    const add_plan& plan_;
    const std::vector<std::string>& links_;
    const services::mount_step& mount_;
    const std::string links_file_;
    const std::string record_file_;
    transfer::copy_record record_;
    side originals_;
    side copies_;
    copy_action action_ = copy_action::refuse;
};

} // namespace

result<> check_content(const std::string& disk, const services::mount_step& mount,
                       const std::string& resource, bool is_new) {
    return has_file_system(disk, mount, resource, is_new).map([](bool) {});
}

result<> make_file_system(const services::mount_step& mount, const std::string& resource) {
    const std::string note = mkfs_note_of(resource);
    return has_file_system(mount.device, mount, resource, false)
        .and_then([&](bool has_one) {
            return has_one ? result<>{} : replace_file(note, "").and_then([&] {
                return setup::run_all({{"mkfs", "-t", mount.type, mount.device}});
            });
        })
        .map([&note] { ::unlink(note.c_str()); });
}

result<> copy_data(const add_plan& plan, const std::function<result<>()>& stop_service) {
    return data_copy(plan).carry_out(stop_service);
}

} // namespace lockstep::daemon
