#include <fcntl.h>
#include <sys/mman.h>

#include <cstdio>
#include <cstring>
#include <new>
#include <string>
#include <thread>

#include "front_ends.hpp"
#include "kernel/device/ublk_protocol.hpp"

namespace lockstep::bench {
namespace {

namespace ublk = device::ublk;

template <class Words>
void prepare_command(io_uring_sqe* entry, int driver, std::uint32_t command, const Words& words) {
    io_uring_prep_rw(IORING_OP_URING_CMD, entry, driver, nullptr, 0, 0);
    entry->cmd_op = command;
    // The entry may be twice as long as the compiler takes it to be.
    std::memcpy(std::launder(reinterpret_cast<std::byte*>(entry)) + offsetof(io_uring_sqe, cmd),
                &words, sizeof words);
}

void control(std::uint32_t command, std::uint32_t id, void* body = nullptr, std::size_t size = 0) {
    struct answer : operation {
        void done(int result) override { succeeded(result, "a command of /dev/ublk-control"); }
    } awaited;
    const owned_fd driver(succeeded(open("/dev/ublk-control", O_RDWR), "/dev/ublk-control"));
    ublksrv_ctrl_cmd words = {};
    words.dev_id = id;
    words.queue_id = 0xffff; // none
    words.addr = reinterpret_cast<std::uintptr_t>(body);
    words.len = static_cast<std::uint16_t>(size);
    words.data[0] = static_cast<std::uint64_t>(getpid());
    ring commands(IORING_SETUP_SQE128);
    commands.start(awaited, [&](io_uring_sqe* entry) {
        prepare_command(entry, driver.get(), ublk::changing(command), words);
    });
    commands.pass();
}

std::uint32_t add_device(std::uint64_t size_bytes) {
    ublksrv_ctrl_dev_info info = {};
    info.dev_id = ~0U; // any
    info.nr_hw_queues = 1;
    info.queue_depth = mirror::slots;
    info.max_io_buf_bytes = mirror::slot_bytes;
    info.flags = ublk::feature_ioctl_numbers;
    control(UBLK_CMD_ADD_DEV, info.dev_id, &info, sizeof info);
    ublk_params wanted = {};
    wanted.len = sizeof wanted;
    wanted.types = UBLK_PARAM_TYPE_BASIC;
    wanted.basic.logical_bs_shift = wanted.basic.physical_bs_shift = 9;
    wanted.basic.io_min_shift = wanted.basic.io_opt_shift = 9;
    wanted.basic.max_sectors = mirror::slot_bytes / 512;
    wanted.basic.dev_sectors = size_bytes / 512;
    control(UBLK_CMD_SET_PARAMS, info.dev_id, &wanted, sizeof wanted);
    return info.dev_id;
}

// The driver copies the data into the slot of its tag by itself: no system call fetches them.
class queue {
public:
    queue(ring& events, mirror& to, const std::string& path)
        : events_(events), to_(to), device_(succeeded(open(path.c_str(), O_RDWR), path.c_str())) {
        void* const mapped = mmap(nullptr, mirror::slots * sizeof(ublksrv_io_desc), PROT_READ,
                                  MAP_SHARED, device_.get(), UBLKSRV_CMD_BUF_OFFSET);
        succeeded(mapped == MAP_FAILED ? -1 : 0, "mmap");
        asked_ = static_cast<const ublksrv_io_desc*>(mapped);
        to_.on_done = [this](std::size_t slot, std::uint32_t size) {
            fetch(slot, ublk::commit_and_fetch, size);
        };
        for (std::size_t slot = 0; slot < mirror::slots; ++slot) {
            tags_.at(slot).of = this;
            fetch(slot, ublk::fetch, 0);
        }
    }

private:
    struct tag : operation {
        queue* of = nullptr;

        void done(int result) override {
            succeeded(result, "a request of ublk");
            of->arrived(static_cast<std::size_t>(this - of->tags_.data()));
        }
    };

    void fetch(std::size_t slot, std::uint32_t command, std::uint32_t done_bytes) {
        ublksrv_io_cmd words = {};
        words.tag = static_cast<std::uint16_t>(slot);
        words.result = static_cast<std::int32_t>(done_bytes);
        words.addr = reinterpret_cast<std::uintptr_t>(to_.memory(slot));
        events_.start(tags_.at(slot), [&](io_uring_sqe* entry) {
            prepare_command(entry, device_.get(), command, words);
        });
    }

    void arrived(std::size_t slot) {
        const ublksrv_io_desc& asked = asked_[slot];
        if (ublksrv_get_op(&asked) == UBLK_IO_OP_WRITE) {
            to_.write(slot, asked.start_sector * 512, asked.nr_sectors * 512);
        } else {
            fetch(slot, ublk::commit_and_fetch, asked.nr_sectors * 512); // udev looks at it
        }
    }

    ring& events_;
    mirror& to_;
    owned_fd device_;
    const ublksrv_io_desc* asked_ = nullptr;
    std::array<tag, mirror::slots> tags_;
};

} // namespace

void serve_ublk(ring& events, mirror& to) {
    const std::uint32_t id = add_device(to.size_bytes());
    queue requests(events, to, "/dev/ublkc" + std::to_string(id));
    // It does not start before its partitions were looked for, here.
    std::thread([id] {
        control(UBLK_CMD_START_DEV, id);
        std::printf("/dev/ublkb%u\n", id);
        std::fflush(stdout);
    }).detach();
    while (true) {
        events.pass();
        to.send();
    }
}

} // namespace lockstep::bench
