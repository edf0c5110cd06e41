#include "kernel/device/ublk_jobs.hpp"

#include <sys/sysmacros.h>

#include <array>
#include <cerrno>
#include <fstream>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "kernel/base/crc32c.hpp"
#include "kernel/device/device_holders.hpp"
#include "kernel/device/device_kind.hpp"
#include "kernel/device/device_node.hpp"
#include "kernel/device/mapped_device.hpp"
#include "kernel/device/ublk_control.hpp"
#include "kernel/device/ublk_protocol.hpp"

namespace lockstep::device {

namespace {

using host::keeper_job;

// Far from those that the device mapper gives away by itself: a node that has lost its mapping
// never leads to somebody's logical volume.
constexpr std::uint32_t first_mapping_minor = 147'000;

struct ublk_node {
    explicit ublk_node(const keeper_job& job)
        : directory(job.argument(0)), minor{static_cast<std::uint32_t>(job.number(1))} {}

    std::string path() const { return node_path(directory, minor); }
    std::string undo_key() const { return fmt::format("ublk:{}", minor); }
    std::uint64_t mark() const {
        return (std::uint64_t{crc32c(std::as_bytes(std::span(directory)))} << 32U) | minor;
    }
    // One that was taken from its users by force stays until they close it, and so does its id.
    std::string mapping(ublk_id id) const { return fmt::format("drbd{}-ublk{}", minor, id); }

    std::string directory;
    std::uint32_t minor;
};

ublk_id id_in(const keeper_job& job) {
    return static_cast<ublk_id>(job.number(2));
}

std::string mapping_in_sysfs(const ublk_node& node, ublk_id id) {
    return fmt::format("/sys/block/dm-{}",
                       ::gnu_dev_minor(find_mapping(node.mapping(id)).value_or(0)));
}

result<std::uint64_t> create_at_free_minor(const std::string& name, const std::string& uuid,
                                           std::uint64_t seed) {
    device_numbers numbers(seed);
    for (unsigned attempt = 0;; ++attempt) {
        auto made = create_mapping(name, uuid, numbers.next(first_mapping_minor, (1U << 20U) - 1));
        if (made || made.error().code != EBUSY || attempt == 8) {
            return made;
        }
    }
}

void answer_with(keeper_job& job, const result<>& how, std::string value = {}) {
    if (how) {
        job.add_value(std::move(value));
    } else {
        job.refuse(EIO, how.error().text());
    }
}

result<> map_volume(const ublk_node& node, ublk_id id, std::uint64_t size_bytes) {
    bool is_read_only = false;
    std::ifstream(fmt::format("/sys/block/ublkb{}/ro", id)) >> is_read_only;
    return map_range(node.mapping(id), fmt::format("/dev/ublkb{}", id), ublk::volume_offset_bytes,
                     size_bytes, is_read_only);
}

void ublk_add(keeper_job& job) {
    const ublk_node node(job);
    job.remember(node.undo_key(), "ublk-remove", {job.argument(0), job.argument(1), "1"});
    ublk_request wanted;
    wanted.mark = node.mark();
    wanted.logical_block_bytes = static_cast<std::uint32_t>(job.number(2));
    wanted.read_only = job.number(3) != 0;
    wanted.can_discard = job.number(4) != 0;
    wanted.outlives_engine = job.number(5) != 0;
    wanted.topology = topology_of(job.argument(6));
    if (job.number(7) != 0) {
        wanted.discard_granularity_bytes = static_cast<std::uint32_t>(job.number(7));
    }
    remove_abandoned_ublk(job); // no two have one mark
    const auto added = add_ublk(wanted);
    answer_with(job, added.map([](ublk_id) {}), std::to_string(added.value_or(0)));
}

// The node is there before the table is, with which udev tells systemd that it can be mounted.
void ublk_start(keeper_job& job) {
    const ublk_node node(job);
    const ublk_id id = id_in(job);
    const std::string uuid = fmt::format(
        "lockstep:{}{}:{}", label_word(static_cast<device_kind>(job.number(6))), node.minor, id);
    const auto started =
        start_ublk(id, static_cast<pid_t>(job.number(3)))
            .and_then([&] { return create_at_free_minor(node.mapping(id), uuid, job.number(5)); })
            .and_then([&](std::uint64_t device) { return put_node(node.path(), device); })
            .and_then([&] { return map_volume(node, id, job.number(4)); });
    answer_with(job, started, mapping_in_sysfs(node, id));
}

void ublk_recover(keeper_job& job) {
    if (find_ublk(ublk_node(job).mark()) != id_in(job)) {
        job.refuse(ENODEV, "the volume's ublk device is gone");
        return;
    }
    answer_with(job, begin_ublk_recovery(id_in(job)), job.argument(2));
}

void ublk_resume(keeper_job& job) {
    const ublk_node node(job);
    const ublk_id id = id_in(job);
    const auto resumed =
        end_ublk_recovery(id, static_cast<pid_t>(job.number(3)))
            .and_then([&] { return find_mapping(node.mapping(id)); })
            .and_then([&](std::uint64_t device) { return put_node(node.path(), device); });
    answer_with(job, resumed, mapping_in_sysfs(node, id));
}

void ublk_resize(keeper_job& job) {
    std::uint64_t sectors = 0;
    std::ifstream(mapping_in_sysfs(ublk_node(job), id_in(job)) + "/size") >> sectors;
    if (sectors * 512 != job.number(3)) {
        answer_with(job, map_volume(ublk_node(job), id_in(job), job.number(3)));
    }
}

// False: somebody has it open.
bool remove_unused(const std::string& mapping) {
    const auto deadline = std::chrono::steady_clock::now() + probes_take_at_most;
    for (;;) {
        const auto removed = remove_mapping(mapping, false);
        if (removed || removed.error().code == ENXIO) {
            return true;
        }
        if (std::chrono::steady_clock::now() >= deadline) {
            return false;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
}

// The ublk device first: that ends the requests for which a removal of the mapping would wait.
result<> remove_by_force(const ublk_node& node, ublk_id id) {
    auto deleted = delete_ublk(id);
    (void)remove_mapping(node.mapping(id), true); // there may be none
    return deleted;
}

void ublk_remove(keeper_job& job) {
    const ublk_node node(job);
    const bool force = job.number(2) != 0;
    const auto id = find_ublk(node.mark());
    if (id && !force && !remove_unused(node.mapping(*id))) {
        job.add_value("in-use");
        job.add_value(holders_of(find_mapping(node.mapping(*id)).value_or(0)));
        return;
    }
    const result<> rested =
        node_device(node.path()) ? put_resting_node(node.directory, node.minor) : result<>{};
    const result<> removed = id ? remove_by_force(node, *id) : result<>{};
    job.forget(node.undo_key());
    answer_with(job, rested ? removed : rested, "done");
}

void ublk_probe(keeper_job& job) {
    job.add_value(open_count(ublk_node(job).mapping(id_in(job))) == 0 ? "closed" : "open");
    job.add_value("0");
}

constexpr std::array<host::keeper_operation, 7> ublk_table = {{
    {"ublk-probe", ublk_probe},
    {"ublk-add", ublk_add},
    {"ublk-start", ublk_start},
    {"ublk-recover", ublk_recover},
    {"ublk-resume", ublk_resume},
    {"ublk-resize", ublk_resize},
    {"ublk-remove", ublk_remove},
}};

} // namespace

std::span<const host::keeper_operation> ublk_operations() {
    return ublk_table;
}

void remove_abandoned_ublk(const keeper_job& job) {
    const ublk_node node(job);
    if (const auto id = find_ublk(node.mark())) {
        const auto removed = remove_by_force(node, *id);
        job.log(host::log_severity::notice,
                removed ? node.path() + ": removed the ublk device of a dead engine"
                        : removed.error().text());
    }
}

} // namespace lockstep::device
