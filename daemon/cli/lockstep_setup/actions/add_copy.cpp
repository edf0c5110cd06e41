#include "daemon/cli/lockstep_setup/actions/add_copy.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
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

// Such a name says that this is no copy yet, or any more.
constexpr const char* unfinished_suffix = ".drbdlinks-copy";

// An interrupted mkfs leaves data without a signature, so a note says that they are ours.
std::string mkfs_note_of(const std::string& resource) {
    return fmt::format("{}/mkfs-{}", setup_files().state_directory, resource);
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

// A directory of the resource gets the mode and the owner of its like on the node.
result<> make_parents_of(const std::string& directory, const fs::path& link) {
    const fs::path parent = link.parent_path();
    const std::string path = directory + parent.string();
    if (!parent.has_relative_path() || has_entry_at(path)) {
        return {};
    }
    return make_parents_of(directory, parent).and_then([&]() -> result<> {
        struct stat model = {};
        model.st_mode = 0755;
        ::stat(parent.c_str(), &model);
        const std::string draft = path + unfinished_suffix;
        if ((::mkdir(draft.c_str(), 0700) != 0 && errno != EEXIST) ||
            ::chown(draft.c_str(), model.st_uid, model.st_gid) != 0 ||
            ::chmod(draft.c_str(), model.st_mode & 07777U) != 0) {
            return fail_errno(errno, "cannot be created", path);
        }
        return rename_entry(draft, path);
    });
}

class data_copy {
public:
    data_copy(const data_move& move, driver& with)
        : move_(move), with_(with),
          links_(move.links), mount_{move.device, move.directory, move.type, {}},
          links_file_(recipe::links_file_of(move.resource)),
          record_file_(mount_.directory + "/.lockstep-copy") {}

    result<> begin() {
        return promote()
            .and_then([this] { return make_file_system(mount_, move_.resource); })
            .and_then([this] { return mount(); })
            .and_then([this] { return examine(); })
            .and_then([this] {
                return action_ != copy_action::copy
                           ? result<>{}
                           : unfinished_copies().and_then([this](const auto& trees) {
                                 return copy_while_in_use(with_, trees);
                             });
            });
    }

    result<> complete() {
        const result<> done =
            promote()
                .and_then([this] { return mount(); })
                .and_then([this] { return remove_links(); })
                .and_then([this] { return examine(); })
                .and_then([this] { return action_ == copy_action::copy ? copy() : resume(); })
                .and_then([this] { return initialize(); });
        const result<> released = release();
        return done ? released : done;
    }

    result<> release() const {
        return remove_links().and_then([this] {
            return is_mounted() ? run_quietly({"umount", mount_.directory}) : result<>{};
        });
    }

    // A copy that the administrator has chosen is newer than the originals anyway, and stays.
    result<> copy_back() {
        if (move_.uses_copy) {
            with_.warn(fmt::format("the old service has this node's earlier files again; what the "
                                   "new one has written is on {}, and --use-copy serves it",
                                   mount_.device));
        }
        const result<> done = await_stop{move_.resource}.run(with_).and_then([this] {
            return move_.uses_copy
                       ? result<>{}
                       : promote().and_then([this] { return mount(); }).and_then([this] {
                             return save_changes();
                         });
        });
        const result<> released = release();
        return done ? released : done;
    }

private:
    result<> promote() const { return promote_here(with_, move_.resource, move_.clone); }
    result<> remove_links() const { return has_links_up() ? drbdlinks("stop") : result<>{}; }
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
        action_ = move_.uses_copy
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
        side reusable = copies_;
        for (const std::string& each : links_) {
            reusable.add(each, mount_.directory + each + unfinished_suffix);
        }
        if (const std::uint64_t bytes = room.f_bavail * room.f_frsize + reusable.bytes;
            originals_.bytes > bytes) {
            return fail(fmt::format("the service's files take {} MiB, but it has room for {} MiB",
                                    (originals_.bytes >> 20U) + 1, bytes >> 20U),
                        mount_.device, remedy);
        }
        if (const std::uint64_t files = room.f_favail + reusable.files;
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

    // The next copy of the same link begins from the earlier one.
    result<> discard(const std::string& link) const {
        const fs::path path = mount_.directory + link;
        const std::string aside = path.string() + unfinished_suffix;
        if (auto done = remove_entry(aside)
                            .and_then([&] { return rename_entry(path, aside); })
                            .and_then([&] {
                                return std::ranges::count(links_, link) != 0 ? result<>{}
                                                                             : remove_entry(aside);
                            });
            !done) {
            return done;
        }
        for (fs::path parent = path.parent_path();
             parent != mount_.directory && ::rmdir(parent.c_str()) == 0;) {
            parent = parent.parent_path();
        }
        return {};
    }

    result<> discard_copies() {
        result<> done;
        for (const auto& each : copies_.prints) {
            fmt::print("Replacing the copy of {} that an earlier run has made.\n", each.first);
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

    result<std::vector<copied_tree>> unfinished_copies() {
        std::vector<copied_tree> trees;
        result<> done = discard_copies();
        for (const auto& [link, print] : originals_.prints) {
            trees.push_back(
                {transfer::original_of(link), mount_.directory + link + unfinished_suffix});
            done = done.and_then(
                [this, &its = link] { return make_parents_of(mount_.directory, its); });
        }
        return done.map([&trees] { return trees; });
    }

    result<> copy() {
        return unfinished_copies()
            .and_then([this](const auto& trees) { return copy_exactly(with_, trees); })
            .and_then([this] {
                return save({originals_.prints, originals_.prints, false});
            })
            .and_then([this] {
                result<> done;
                for (const auto& [link, print] : originals_.prints) {
                    const std::string path = mount_.directory + link;
                    done = done.and_then(
                        [&path] { return rename_entry(path + unfinished_suffix, path); });
                }
                return done;
            })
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
        for (const std::string& each : move_.initializers) {
            done = done.and_then([&each] { return setup::run_shell(each); });
        }
        const result<> noted = drbdlinks("stop").and_then([this] {
            return action_ == copy_action::copy ? save({originals_.prints, copies().prints, false})
                                                : result<>{};
        });
        return done ? noted : done;
    }

    // The record is older than the first start. A node's clock may be behind, so both tests count.
    result<> save_changes() {
        record_ = read_file_unchanged(record_file_)
                      .and_then(transfer::decode_copy_record)
                      .value_or(transfer::copy_record{});
        const std::int64_t handed_over = transfer::measure_tree(record_file_).last_change_ns;
        std::vector<copied_tree> changed;
        copied_tree rest{
            mount_.directory, move_.saved_directory, {"/lost+found", "/.lockstep-copy"}};
        for (const std::string& link : links_) {
            const transfer::file_tree copy = transfer::measure_tree(mount_.directory + link);
            if (copy.files != 0 &&
                (copy.last_change_ns > handed_over || copy.fingerprint != record_.copies[link])) {
                changed.push_back({mount_.directory + link, transfer::original_of(link)});
            }
            rest.excluded.insert(link);
        }
        if (has_new_file(rest, handed_over)) {
            with_.warn(fmt::format("the service has written files in {}; they are in {} on {}",
                                   rest.from, rest.to, with_.self()));
            changed.push_back(rest);
        }
        return copy_exactly(with_, changed).and_then([this] {
            return save({originals().prints, copies().prints, false});
        });
    }

    // The agent tickle keeps more files beside the named one.
    bool is_scratch(const std::string& path) const {
        return std::ranges::any_of(move_.scratch_files, [&path](const std::string& each) {
            return path == each || path == each + ".new" || path == each + ".recent";
        });
    }

    bool has_new_file(const copied_tree& in, std::int64_t since_ns) const {
        std::error_code failed;
        for (fs::recursive_directory_iterator each(in.from, failed), end; !failed && each != end;
             each.increment(failed)) {
            const std::string path = each->path();
            if (in.excluded.contains(path.substr(in.from.size()))) {
                each.disable_recursion_pending();
            } else if (!fs::is_directory(each->symlink_status()) && !is_scratch(path) &&
                       transfer::measure_tree(path).last_change_ns > since_ns) {
                return true;
            }
        }
        return static_cast<bool>(failed);
    }

    const data_move& move_;
    driver& with_;
    const std::vector<std::string>& links_;
    const services::mount_step mount_;
    const std::string links_file_;
    const std::string record_file_;
    transfer::copy_record record_;
    side originals_;
    side copies_;
    copy_action action_ = copy_action::refuse;
};

} // namespace

// The engine bypasses the cache of a backing disk.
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

result<> copy_in_early::run(driver& with) const {
    return data_copy(move, with).begin();
}

result<> copy_in_rest::run(driver& with) const {
    return data_copy(move, with).complete();
}

result<> release_copy::run(driver& with) const {
    return data_copy(move, with).release();
}

result<> copy_back::run(driver& with) const {
    return data_copy(move, with).copy_back();
}

} // namespace lockstep::daemon
