#include "daemon/services/guests/guest_service.hpp"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <thread>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/services/facts/node_needs.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::guests {

namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

constexpr const char* run_directory = "/run/lockstep-guest";

// The running guest as it was when the definition was last brought up to date.
std::string saved_state_file(const guest_settings& of) {
    return fmt::format("{}/{}.xml", run_directory, of.guest);
}

owned_fd lock_of(const guest_settings& of) {
    std::error_code ignored; // the writes then fail, and name the path
    fs::create_directories(run_directory, ignored);
    owned_fd held(
        ::open((saved_state_file(of) + ".lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    ::flock(held.get(), LOCK_EX);
    return held;
}

result<> write_if_changed(const std::string& file, const std::string& text) {
    return read_file_unchanged(file) == text ? result<>{} : replace_file(file, text);
}

// A guest that an earlier release has started has no saved state, and its definition stands in.
result<> save_disks(const guest_settings& of) {
    const owned_fd held = lock_of(of);
    const pid_t qemu = process_of(of.guest);
    const auto now = qemu != 0 ? running_definition(of.guest) : result<std::string>();
    if (qemu == 0 || process_of(of.guest) != qemu) {
        return {}; // libvirt describes an older definition once the guest has ended
    }
    return now
        .and_then([&of](const std::string&) { return read_file_unchanged(of.definition_file()); })
        .and_then([&](const std::string& defined) {
            return with_changes(defined, of.definition_file(),
                                read_file_unchanged(saved_state_file(of)).value_or(defined), *now);
        })
        .and_then(
            [&of](const std::string& text) { return write_if_changed(of.definition_file(), text); })
        .and_then([&] { return write_if_changed(saved_state_file(of), *now); });
}

// libvirt creates the overlay of a snapshot beside the path that it knows, which must therefore be
// the one on the resource, and not a link to it.
std::vector<image> on_resource(const disk& it, const std::string& directory) {
    std::vector<image> chain = it.chain;
    for (image& each : chain) {
        if (std::error_code missing;
            !each.path.empty() && fs::equivalent(each.path, directory + each.path, missing)) {
            each.path = directory + each.path;
        }
    }
    return chain;
}

result<> start_follower(const guest_settings& of) {
    std::array<std::string, 4> words = {daemon::helper_program("lockstep-guest"), "follow",
                                        of.guest, of.directory};
    std::array<char*, 5> arguments = {words[0].data(), words[1].data(), words[2].data(),
                                      words[3].data(), nullptr};
    const int failed =
        ::posix_spawn(nullptr, arguments[0], nullptr, nullptr, arguments.data(), environ);
    return failed == 0 ? result<>{} : fail_errno(failed, "cannot be started", words[0]);
}

} // namespace

result<> start(const guest_settings& of) {
    const std::string file = of.definition_file();
    return read_file_unchanged(file)
        .and_then([&](const std::string& text) {
            return with_chains(text, file,
                               [&of](const disk& each) { return on_resource(each, of.directory); });
        })
        .and_then([&file](const std::string& text) { return write_if_changed(file, text); })
        .and_then([&of] { return facts::replace_stored_needs(of.directory, "lockstep-guest"); })
        .and_then([&] {
            const owned_fd held = lock_of(of);
            ::unlink(saved_state_file(of).c_str());
            return virsh({"create", file})
                .and_then([&of](const std::string&) { return running_definition(of.guest); })
                .and_then([&of](const std::string& now) {
                    return replace_file(saved_state_file(of), now);
                });
        })
        .and_then([&of] { return start_follower(of); });
}

result<> follow_disks(const guest_settings& of) {
    constexpr int retry_ms = 1000;
    const owned_fd events(::inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
    if (::inotify_add_watch(events.get(), status_directory, IN_MOVED_TO | IN_DELETE) < 0) {
        return fail_errno(errno, "cannot be watched", status_directory);
    }
    while (process_of(of.guest) != 0) {
        pollfd waiting{events.get(), POLLIN, 0};
        ::poll(&waiting, 1, save_disks(of) ? -1 : retry_ms);
        for (std::array<char, 4096> any{}; ::read(events.get(), any.data(), any.size()) > 0;) {
        }
    }
    return {};
}

std::string unsaved_disks(const guest_settings& of) {
    const result<> saved = save_disks(of);
    return saved ? "" : saved.error().text();
}

bool shut_down(const std::string& guest, std::chrono::seconds limit) {
    const auto began = std::chrono::steady_clock::now();
    for (int round = 0; process_of(guest) != 0; ++round) {
        if (std::chrono::steady_clock::now() - began > limit) {
            return false;
        }
        if (round % 10 == 0) {
            (void)virsh({"shutdown", guest}); // a guest that is still booting misses the request
        }
        std::this_thread::sleep_for(100ms);
    }
    return true;
}

result<> stop(const guest_settings& of) {
    result<> saved = save_disks(of);
    shut_down(of.guest, std::chrono::years(1));
    return saved;
}

// A guest whose disk is frozen keeps libvirt waiting, so the signal comes first.
result<> kill(const guest_settings& of) {
    if (const pid_t qemu = process_of(of.guest); qemu != 0) {
        ::kill(qemu, SIGKILL);
    }
    daemon::run_to_end({{"virsh", "--connect=qemu:///system", "destroy", of.guest}, {}, {}, 10s});
    ::unlink(saved_state_file(of).c_str());
    return {};
}

result<> check(const guest_settings& of) {
    return process_of(of.guest) != 0 ? result<>{}
                                     : fail(fmt::format("the guest {} does not run", of.guest));
}

} // namespace lockstep::guests
