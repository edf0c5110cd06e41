#include "kernel/device/ublk_control.hpp"

#include <fcntl.h>
#include <liburing.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <new>
#include <string>
#include <thread>

#include "kernel/base/kernel_version.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/program.hpp"
#include "kernel/device/mapped_device.hpp"
#include "kernel/device/ublk_protocol.hpp"
#include "kernel/replica/api/io_request.hpp"

namespace lockstep::device {

namespace {

constexpr const char* ublk_control_path = "/dev/ublk-control";
constexpr ublk_id any_ublk = ~ublk_id{0};
constexpr std::uint64_t features_always = ublk::feature_ioctl_numbers | ublk::feature_user_copy;

// Its commands need larger entries than the ring of an engine has. They return 0 or an errno value.
class ublk_driver {
public:
    ublk_driver() : control_(::open(ublk_control_path, O_RDWR | O_CLOEXEC)) {
        problem_ = control_.valid() ? -io_uring_queue_init(2, &ring_, IORING_SETUP_SQE128) : errno;
    }
    ~ublk_driver() {
        if (problem_ == 0) {
            io_uring_queue_exit(&ring_);
        }
    }
    ublk_driver(const ublk_driver&) = delete;
    ublk_driver& operator=(const ublk_driver&) = delete;

    int tell(std::uint32_t command, ublk_id id, pid_t server = 0) {
        ublk::control_command words = {};
        words.data[0] = static_cast<std::uint64_t>(server);
        return run(command, id, words);
    }

    template <class Body>
    int exchange(std::uint32_t command, ublk_id id, Body& body) {
        ublk::control_command words = {};
        words.body_address = reinterpret_cast<std::uintptr_t>(&body);
        words.body_bytes = sizeof body;
        return run(command, id, words);
    }

private:
    int run(std::uint32_t command, ublk_id id, ublk::control_command words) {
        if (problem_ != 0) {
            return problem_;
        }
        words.device = id;
        words.queue = 0xffff; // none
        io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
        io_uring_prep_rw(IORING_OP_URING_CMD, entry, control_.get(), nullptr, 0, 0);
        entry->cmd_op = command;
        // The entry is twice as long as the compiler takes it to be.
        std::memcpy(std::launder(reinterpret_cast<std::byte*>(entry)) + offsetof(io_uring_sqe, cmd),
                    &words, sizeof words);
        io_uring_cqe* ended = nullptr;
        int waited = io_uring_submit(&ring_);
        while (ended == nullptr && (waited >= 0 || waited == -EINTR)) {
            waited = io_uring_wait_cqe(&ring_, &ended);
        }
        if (ended == nullptr) {
            return -waited;
        }
        const int outcome = ended->res;
        io_uring_cqe_seen(&ring_, ended);
        return outcome < 0 ? -outcome : 0;
    }

    owned_fd control_;
    io_uring ring_ = {};
    int problem_ = 0;
};

result<> unless_refused(int problem, const char* what) {
    if (problem != 0) {
        return fail_errno(problem, what, ublk_control_path,
                          "--device=loop of lockstep-engine(8) does without ublk");
    }
    return {};
}

ublk::parameters parameters_of(const ublk_request& wanted) {
    constexpr std::uint32_t range_sectors_max = (1U << 30) / 512;
    const auto block_shift =
        static_cast<std::uint8_t>(std::countr_zero(wanted.logical_block_bytes));
    ublk::parameters made = {};
    made.bytes = sizeof made;
    made.parts = ublk::basic_part;
    made.attributes = ublk::has_cache | ublk::has_fua |
                      (wanted.read_only ? ublk::is_read_only : 0) |
                      (wanted.topology.is_rotational ? ublk::is_rotational : 0);
    made.logical_block_shift = block_shift;
    // ublk takes only powers of two, so a stripe of three chunks is reported as one chunk.
    const auto shift_of = [](std::uint32_t bytes, std::uint8_t least) {
        return bytes == 0 ? least
                          : std::max(least, static_cast<std::uint8_t>(std::countr_zero(bytes)));
    };
    made.physical_block_shift = shift_of(wanted.topology.physical_block_bytes, block_shift);
    made.minimum_io_shift = shift_of(wanted.topology.minimum_io_bytes, made.physical_block_shift);
    made.optimal_io_shift = shift_of(wanted.topology.optimal_io_bytes, made.minimum_io_shift);
    made.request_sectors_max = replica::max_io_bytes / 512;
    made.sectors = ublk::device_bytes / 512;
    if (wanted.can_discard) {
        made.parts |= ublk::discard_part;
        made.discard_granularity = wanted.discard_granularity_bytes;
        made.discard_sectors_max = range_sectors_max;
        made.zeroes_sectors_max = range_sectors_max;
        made.discard_segments_max = 1;
    }
    return made;
}

} // namespace

result<> prepare_ublk() {
    // Earlier kernels cannot delete a device that is open without waiting for its user.
    if (!is_kernel_at_least(6, 12)) {
        return fail("ublk is used from Linux 6.12 on, and this is " + kernel_release());
    }
    if (::access("/sys/module/ublk_drv", F_OK) != 0 &&
        ::access(("/lib/modules/" + kernel_release()).c_str(), F_OK) == 0) {
        // Whether that has helped is seen below. By itself the driver allows 64 devices.
        (void)run_and_collect({.words = {"/sbin/modprobe", "--quiet", "--use-blacklist", "ublk_drv",
                                         "ublks_max=4096"}});
    }
    std::uint64_t features = 0;
    if (const int problem = ublk_driver().exchange(ublk::get_features, any_ublk, features)) {
        return fail_errno(problem, "the ublk driver can't be used", ublk_control_path);
    }
    if ((~features & (features_always | ublk::features_of_recovery)) != 0) {
        return fail("the ublk driver lacks user copy or user recovery", ublk_control_path);
    }
    return prepare_device_mapper();
}

result<ublk_id> add_ublk(const ublk_request& wanted) {
    ublk_driver driver;
    ublk::device_info info = {};
    info.queues = 1;
    info.queue_depth = ublk::queue_depth;
    info.request_bytes_max = replica::max_io_bytes;
    info.device = any_ublk;
    info.features = features_always | (wanted.outlives_engine ? ublk::features_of_recovery : 0);
    info.mark = wanted.mark;
    int problem = driver.exchange(ublk::add_device, any_ublk, info);
    if (problem == 0) {
        ublk::parameters parameters = parameters_of(wanted);
        problem = driver.exchange(ublk::set_parameters, info.device, parameters);
    }
    return unless_refused(problem, "cannot add a ublk device").map([&] { return info.device; });
}

result<> start_ublk(ublk_id id, pid_t server) {
    const int problem = ublk_driver().tell(ublk::start_device, id, server);
    // The disks below schedule and throttle, and the mapping above counts. And one tag stays
    // unused: by a tag that it has the kernel notices at once that the engine has died.
    const std::string queue = "/sys/block/ublkb" + std::to_string(id) + "/queue/";
    std::ofstream(queue + "scheduler") << "none";
    std::ofstream(queue + "wbt_lat_usec") << 0;
    std::ofstream(queue + "iostats") << 0;
    std::ofstream(queue + "nr_requests") << ublk::queue_depth - 1;
    return unless_refused(problem, "cannot start the ublk device");
}

result<> begin_ublk_recovery(ublk_id id) {
    ublk_driver driver;
    int problem = 0;
    // No event tells when the kernel has let go of the engine before.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while ((problem = driver.tell(ublk::start_recovery, id)) == EBUSY &&
           std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    // EINVAL: that was done for an engine that has died before it came any further.
    return unless_refused(problem == EINVAL ? 0 : problem, "cannot take the ublk device over");
}

result<> end_ublk_recovery(ublk_id id, pid_t server) {
    return unless_refused(ublk_driver().tell(ublk::end_recovery, id, server),
                          "cannot resume the ublk device");
}

std::optional<ublk_id> find_ublk(std::uint64_t mark) {
    constexpr std::string_view prefix = "ublkc";
    ublk_driver driver;
    std::error_code none_there;
    for (const auto& each :
         std::filesystem::directory_iterator("/sys/class/ublk-char", none_there)) {
        const std::string name = each.path().filename();
        const auto id =
            static_cast<ublk_id>(std::strtoul(name.c_str() + prefix.size(), nullptr, 10));
        ublk::device_info info = {};
        if (driver.exchange(ublk::get_info, id, info) == 0 && info.mark == mark) {
            return id;
        }
    }
    return std::nullopt;
}

result<> delete_ublk(ublk_id id) {
    return unless_refused(ublk_driver().tell(ublk::delete_without_waiting, id),
                          "cannot delete the ublk device");
}

} // namespace lockstep::device
