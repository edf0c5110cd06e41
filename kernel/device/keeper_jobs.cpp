#include "kernel/device/keeper_jobs.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <string>
#include <thread>

#include "kernel/device/device_holders.hpp"
#include "kernel/device/device_node.hpp"
#include "kernel/device/disk_topology.hpp"
#include "kernel/device/fuse_mount.hpp"
#include "kernel/device/loop_device.hpp"
#include "kernel/device/loop_label.hpp"
#include "kernel/device/open_probe.hpp"
#include "kernel/device/ublk_jobs.hpp"

namespace lockstep::device {

namespace {

using host::keeper_job;

constexpr auto pause = std::chrono::milliseconds(10);
constexpr auto growth_patience = std::chrono::seconds(8); // less than such a job may take

std::uint32_t number(const std::string& text) {
    std::uint32_t value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
}

void tell(keeper_job& job, const error& what) {
    job.refuse(EIO, what.text());
}

std::vector<std::string> arguments_from(const keeper_job& job, std::size_t first = 0) {
    std::vector<std::string> all;
    for (std::size_t i = first; i < job.argument_count(); ++i) {
        all.push_back(job.argument(i));
    }
    return all;
}

void make_names(keeper_job& job) {
    const std::string& directory = job.argument(0);
    const std::uint32_t minor = number(job.argument(1));
    // The node that a dead engine has left still stands for its loop device.
    const auto left = node_device(node_path(directory, minor));
    for (const std::string& label : remove_abandoned_loops(left)) {
        job.log(host::log_severity::notice, label + ": released the loop device of a dead engine");
    }
    remove_abandoned_ublk(job);
    if (auto made = put_resting_node(directory, minor); !made) {
        return tell(job, made.error());
    }
    for (std::size_t i = 2; i < job.argument_count(); ++i) {
        if (auto made = put_link(directory, job.argument(i), minor); !made) {
            return tell(job, made.error());
        }
    }
}

void remove(keeper_job& job) {
    const std::string& directory = job.argument(0);
    const std::uint32_t minor = number(job.argument(1));
    for (std::size_t i = 2; i < job.argument_count(); ++i) {
        remove_link(directory, job.argument(i), minor);
    }
    remove_node(node_path(directory, minor));
    job.forget("device:" + job.argument(1));
}

void configure(keeper_job& job) {
    job.remember("device:" + job.argument(1), "device-remove", arguments_from(job));
    make_names(job);
    if (job.error() != 0) {
        remove(job);
    }
}

void open_fuse(keeper_job& job) {
    auto made = mount_fuse();
    if (!made) {
        return tell(job, made.error());
    }
    job.hand_over(std::move(made->fuse));
    job.hand_over(std::move(made->root));
}

result<> attach_and_show(const keeper_job& job) {
    const std::string& directory = job.argument(0);
    const std::uint32_t minor = number(job.argument(1));
    const std::string& file = job.argument(2);
    loop_request wanted;
    wanted.logical_block_bytes = number(job.argument(3));
    wanted.read_only = job.argument(4) == "1";
    wanted.can_discard = job.argument(5) == "1";
    wanted.is_rotational = topology_of(job.argument(6)).is_rotational;
    wanted.number_seed = job.number(7);
    const owned_fd backing{::openat(job.fd(0), file.c_str(),
                                    (wanted.read_only ? O_RDONLY : O_RDWR) | O_DIRECT | O_CLOEXEC)};
    if (!backing.valid()) {
        return fail_errno(errno, "cannot open the FUSE file of the volume", file);
    }
    wanted.backing_fd = backing.get();
    const auto loop = attach_loop(wanted);
    if (!loop) {
        return tl::unexpected(loop.error());
    }
    return put_node(node_path(directory, minor), loop->device);
}

void attach(keeper_job& job) {
    job.remember("loop:" + job.argument(1), "device-detach",
                 {job.argument(0), job.argument(1), job.argument(2), "1"});
    if (auto attached = attach_and_show(job); !attached) {
        if (const auto loop = find_loop(job.argument(2))) {
            release_loop(loop->number, job.argument(2), true);
        }
        job.forget("loop:" + job.argument(1));
        tell(job, attached.error());
    }
}

void find_again(keeper_job& job) {
    const auto loop = find_loop(job.argument(2));
    if (!loop) {
        job.refuse(ENODEV, "the volume's loop device is gone");
    } else if (auto shown =
                   put_node(node_path(job.argument(0), number(job.argument(1))), loop->device);
               !shown) {
        tell(job, shown.error());
    }
}

// The node goes first: once it is released, the loop device's number may become another's. Where
// there is no node any more, none is made.
void detach(keeper_job& job) {
    const std::string& directory = job.argument(0);
    const std::uint32_t minor = number(job.argument(1));
    const std::string& label = job.argument(2);
    const bool force = job.argument(3) == "1";
    const std::string path = node_path(directory, minor);
    const auto node = node_device(path);
    auto loop = node ? find_loop_at(*node, label) : std::nullopt;
    if (!loop) {
        loop = find_loop(label);
    }
    const auto deadline = std::chrono::steady_clock::now() + probes_take_at_most;
    loop_release how = loop ? loop_release::in_use : loop_release::gone;
    const result<> rested = node ? put_resting_node(directory, minor) : result<>{};
    while (how == loop_release::in_use) {
        how = release_loop(loop->number, label, force);
        if (how != loop_release::in_use || std::chrono::steady_clock::now() >= deadline) {
            break;
        }
        std::this_thread::sleep_for(pause);
    }
    if (how == loop_release::in_use) {
        if (auto shown = put_node(path, loop->device); !shown) {
            job.log(host::log_severity::error, shown.error().text());
        }
        job.add_value("in-use");
        job.add_value(holders_of(loop->device));
        return;
    }
    if (how == loop_release::done) {
        retire_loop(loop->number);
    }
    job.forget("loop:" + job.argument(1));
    job.add_value("done");
    if (!rested) {
        tell(job, rested.error());
    }
}

void grow(keeper_job& job) {
    const std::string& label = job.argument(0);
    const std::uint64_t wanted = job.number(1);
    const auto deadline = std::chrono::steady_clock::now() + growth_patience;
    const auto loop = find_loop(label);
    if (!loop) {
        job.refuse(ENODEV, "the volume's loop device is gone");
        return;
    }
    if (loop_bytes(loop->number) == wanted) {
        return;
    }
    // Asking for the attributes makes the kernel's inode take the new size; unless a write ends
    // meanwhile, with which Linux 6.1 forgets it again.
    for (;;) {
        struct statx fresh = {};
        if (::statx(job.fd(0), label.c_str(), AT_STATX_FORCE_SYNC, STATX_SIZE, &fresh) != 0) {
            job.refuse(errno, "the FUSE file of the volume does not answer");
            return;
        }
        if (auto grown = grow_loop(loop->number, label); !grown) {
            tell(job, grown.error());
            return;
        }
        if (loop_bytes(loop->number) == wanted) {
            return;
        }
        if (std::chrono::steady_clock::now() >= deadline) {
            job.refuse(EAGAIN, "the device has kept its size of " +
                                   std::to_string(loop_bytes(loop->number)) +
                                   " bytes, since it is written to all the time: try again");
            return;
        }
        std::this_thread::sleep_for(pause);
    }
}

void link(keeper_job& job) {
    const std::string& directory = job.argument(0);
    const std::uint32_t minor = number(job.argument(1));
    // What is to be undone is the whole set: known names first, then the new one.
    job.remember("device:" + job.argument(1), "device-remove", [&] {
        auto all = arguments_from(job, 4);
        all.insert(all.begin(), {job.argument(0), job.argument(1)});
        return all;
    }());
    if (!job.argument(2).empty()) {
        remove_link(directory, job.argument(2), minor);
    }
    if (!job.argument(3).empty()) {
        if (auto made = put_link(directory, job.argument(3), minor); !made) {
            tell(job, made.error());
        }
    }
}

void probe(keeper_job& job) {
    const probe_result found =
        probe_by_page_cache(node_path(job.argument(0), number(job.argument(1))), job.number(2));
    job.add_value(found.is_closed ? "closed" : "open");
    job.add_value(std::to_string(found.bytes_read));
}

void search_writer(keeper_job& job) {
    const bool is_found = has_writer(node_path(job.argument(0), number(job.argument(1))));
    job.add_value(is_found ? "found" : "none");
}

void drop_cache(keeper_job& job) {
    if (const auto dropped = drop_page_cache(node_path(job.argument(0), number(job.argument(1))));
        !dropped) {
        tell(job, dropped.error());
    }
}

constexpr std::array<host::keeper_operation, 11> operations = {{
    {"device-probe", probe},
    {"device-search-writer", search_writer},
    {"device-drop-cache", drop_cache},
    {"device-configure", configure},
    {"device-remove", remove},
    {"device-link", link},
    {"device-open-fuse", open_fuse, false, true},
    {"device-attach", attach},
    {"device-find", find_again},
    {"device-detach", detach},
    {"device-grow", grow},
}};

} // namespace

std::span<const host::keeper_operation> device_operations() {
    return operations;
}

} // namespace lockstep::device
