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
    ublk::control_command words = {};
    words.device = id;
    words.queue = 0xffff; // none
    words.body_address = reinterpret_cast<std::uintptr_t>(body);
    words.body_bytes = static_cast<std::uint16_t>(size);
    words.data[0] = static_cast<std::uint64_t>(getpid());
    ring commands(IORING_SETUP_SQE128);
    commands.start(awaited, [&](io_uring_sqe* entry) {
        prepare_command(entry, driver.get(), command, words);
    });
    commands.pass();
}

std::uint32_t add_device(std::uint64_t size_bytes) {
    ublk::device_info info = {};
    info.device = ~0U; // any
    info.queues = 1;
    info.queue_depth = mirror::slots;
    info.request_bytes_max = mirror::slot_bytes;
    info.features = ublk::feature_ioctl_numbers;
    control(ublk::add_device, info.device, &info, sizeof info);
    ublk::parameters wanted = {};
    wanted.bytes = sizeof wanted;
    wanted.parts = ublk::basic_part;
    wanted.logical_block_shift = wanted.physical_block_shift = 9;
    wanted.minimum_io_shift = wanted.optimal_io_shift = 9;
    wanted.request_sectors_max = mirror::slot_bytes / 512;
    wanted.sectors = size_bytes / 512;
    control(ublk::set_parameters, info.device, &wanted, sizeof wanted);
    return info.device;
}

// The driver copies the data into the slot of its tag by itself: no system call fetches them.
class queue {
public:
    queue(ring& events, mirror& to, const std::string& path)
        : events_(events), to_(to), device_(succeeded(open(path.c_str(), O_RDWR), path.c_str())) {
        void* const mapped = mmap(nullptr, mirror::slots * sizeof(ublk::request), PROT_READ,
                                  MAP_SHARED, device_.get(), 0);
        succeeded(mapped == MAP_FAILED ? -1 : 0, "mmap");
        asked_ = static_cast<const ublk::request*>(mapped);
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
        ublk::io_command words = {};
        words.tag = static_cast<std::uint16_t>(slot);
        words.result = static_cast<std::int32_t>(done_bytes);
        words.address = reinterpret_cast<std::uintptr_t>(to_.memory(slot));
        events_.start(tags_.at(slot), [&](io_uring_sqe* entry) {
            prepare_command(entry, device_.get(), command, words);
        });
    }

    void arrived(std::size_t slot) {
        const ublk::request& asked = asked_[slot];
        if (asked.what() == ublk::operation::write) {
            to_.write(slot, asked.first_sector * 512, asked.sectors * 512);
        } else {
            fetch(slot, ublk::commit_and_fetch, asked.sectors * 512); // udev looks at it
        }
    }

    ring& events_;
    mirror& to_;
    owned_fd device_;
    const ublk::request* asked_ = nullptr;
    std::array<tag, mirror::slots> tags_;
};

} // namespace

void serve_ublk(ring& events, mirror& to) {
    const std::uint32_t id = add_device(to.size_bytes());
    queue requests(events, to, "/dev/ublkc" + std::to_string(id));
    // It does not start before its partitions were looked for, here.
    std::thread([id] {
        control(ublk::start_device, id);
        std::printf("/dev/ublkb%u\n", id);
        std::fflush(stdout);
    }).detach();
    while (true) {
        events.pass();
        to.send();
    }
}

} // namespace lockstep::bench
