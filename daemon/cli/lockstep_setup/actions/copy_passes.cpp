#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"

#include <fcntl.h>

#include <cerrno>
#include <filesystem>

#include "daemon/cli/lockstep_setup/actions/progress_bar.hpp"
#include "daemon/cli/transfer/file_tree.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

static result<> copy_once(driver& with, const std::vector<copied_tree>& trees,
                          bool shows_progress) {
    std::uint64_t total_bytes = 0;
    for (const copied_tree& each : shows_progress ? trees : std::vector<copied_tree>{}) {
        total_bytes += transfer::measure_tree(each.from).bytes;
        for (const std::string& excluded : each.excluded) {
            total_bytes -=
                std::min(total_bytes, transfer::measure_tree(each.from + excluded).bytes);
        }
    }
    progress_bar bar(total_bytes);
    result<> done;
    for (const copied_tree& each : trees) {
        done = done.and_then([&] {
            return with.copies.try_emplace(each.to, each.excluded)
                .first->second.run_pass(each.from, each.to, [&](std::uint64_t bytes) {
                    bar.add(bytes);
                    return with.check();
                });
        });
    }
    // The total counts the blocks of directories too, which are not read.
    return done.map([&] { bar.add(total_bytes); });
}

result<> copy_while_in_use(driver& with, const std::vector<copied_tree>& trees) {
    constexpr int passes_max = 4;
    constexpr std::chrono::seconds short_enough{1};
    auto before = std::chrono::steady_clock::duration::max();
    for (int pass = 1;; ++pass) {
        const auto began = std::chrono::steady_clock::now();
        result<> done = copy_once(with, trees, pass == 1);
        const auto taken = std::chrono::steady_clock::now() - began;
        if (!done || pass == passes_max || taken < short_enough || taken > before / 2) {
            return done;
        }
        before = taken;
    }
}

result<> copy_exactly(driver& with, const std::vector<copied_tree>& trees) {
    result<> done = copy_once(with, trees, false);
    with.copies.clear(); // others may write to the destinations from now on
    return done;
}

bool has_entry_at(const std::string& path) {
    std::error_code ignored; // then it has none
    return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

result<> rename_entry(const std::string& from, const std::string& to) {
    const owned_fd directory(::open(std::filesystem::path(to).parent_path().c_str(),
                                    O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0 &&
                   ::fsync(directory.get()) == 0
               ? result<>{}
               : fail_errno(errno, "cannot be renamed to " + to, from);
}

result<> remove_entry(const std::string& path) {
    std::error_code failed;
    std::filesystem::remove_all(path, failed);
    return failed ? fail_errno(failed.value(), "cannot be removed", path) : result<>{};
}

} // namespace lockstep::daemon
