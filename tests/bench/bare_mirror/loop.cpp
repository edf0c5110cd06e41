// The least that a FUSE file behind a loop device has to do.
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sys/stat.h>

#include <csignal>
#include <cstdio>
#include <numeric>
#include <stdexcept>
#include <thread>

#include "front_ends.hpp"
#include "kernel/device/fuse_mount.hpp"
#include "kernel/device/loop_device.hpp"

namespace lockstep::bench {
namespace {

constexpr const char* file_name = "bare-mirror";

template <class Value>
Value value_of(result<Value> given) {
    if (!given) {
        throw std::runtime_error(given.error().text());
    }
    return std::move(*given);
}

class fuse_file : operation {
public:
    fuse_file(ring& events, mirror& to, int fuse) : events_(events), to_(to), fuse_(fuse) {
        succeeded(fcntl(fuse_, F_SETFL, O_NONBLOCK), "fcntl");
        std::iota(free_.rbegin(), free_.rend(), 0);
        to_.on_done = [this](std::size_t slot, std::uint32_t size) { complete(slot, size); };
        wait();
    }

private:
    // A read has its offset and size at the same places as a write.
    struct message {
        fuse_in_header header;
        fuse_write_in range;
    };

    void wait() {
        events_.start(
            *this, [this](io_uring_sqe* entry) { io_uring_prep_poll_add(entry, fuse_, POLLIN); });
    }

    void done(int /*result*/) override {
        // The batches are those of the engine.
        for (int left = free_.size() == mirror::slots ? 1 : 8; left > 0 && !free_.empty(); --left) {
            const std::size_t slot = free_.back();
            const std::array<iovec, 2> parts{
                {{&asked_.at(slot), sizeof(message)}, {to_.memory(slot), mirror::slot_bytes}}};
            if (readv(fuse_, parts.data(), parts.size()) < 0) {
                break;
            }
            begin(slot);
        }
        wait();
    }

    void begin(std::size_t slot) {
        const auto& [header, range] = asked_.at(slot);
        if (header.opcode == FUSE_READ) {
            to_.read(slot, range.offset, range.size);
        } else if (header.opcode == FUSE_WRITE) {
            to_.write(slot, range.offset, range.size);
        } else if (header.opcode == FUSE_FSYNC) {
            to_.flush(slot);
        } else {
            describe_file(header);
            return;
        }
        free_.pop_back();
    }

    void complete(std::size_t slot, std::uint32_t size) {
        const fuse_in_header& header = asked_.at(slot).header;
        header.opcode == FUSE_WRITE ? reply(header, fuse_write_out{size, 0})
                                    : send(header, 0, {to_.memory(slot), size});
        free_.push_back(slot);
    }

    void describe_file(const fuse_in_header& header) const {
        constexpr std::uint32_t parallel_direct_writes = 1U << 6U;
        fuse_attr file = {};
        file.ino = 2;
        file.nlink = 1;
        file.mode = S_IFREG | S_IRUSR | S_IWUSR;
        file.size = to_.size_bytes();
        fuse_init_out features = {};
        features.major = FUSE_KERNEL_VERSION;
        features.minor = FUSE_KERNEL_MINOR_VERSION;
        features.flags = FUSE_BIG_WRITES | FUSE_ASYNC_DIO | FUSE_MAX_PAGES;
        features.max_background = features.congestion_threshold = mirror::slots;
        features.max_write = mirror::slot_bytes;
        features.max_pages = mirror::slot_bytes / 4096;
        switch (header.opcode) {
        case FUSE_INIT:
            return reply(header, features);
        case FUSE_LOOKUP:
            return reply(header, fuse_entry_out{file.ino, 0, 0, 0, 0, 0, file});
        case FUSE_GETATTR:
            return reply(header, fuse_attr_out{0, 0, 0, file});
        case FUSE_OPEN:
            return reply(header, fuse_open_out{0, FOPEN_DIRECT_IO | parallel_direct_writes, 0});
        case FUSE_FORGET:
            return;
        default:
            return send(header, -ENOSYS, {});
        }
    }

    template <class Body>
    void reply(const fuse_in_header& header, Body body) const {
        send(header, 0, {&body, sizeof body});
    }

    void send(const fuse_in_header& header, int error, iovec body) const {
        fuse_out_header out{static_cast<std::uint32_t>(sizeof out + body.iov_len), error,
                            header.unique};
        const std::array<iovec, 2> parts{{{&out, sizeof out}, body}};
        succeeded(writev(fuse_, parts.data(), parts.size()), "a reply of FUSE");
    }

    ring& events_;
    mirror& to_;
    int fuse_;
    std::vector<std::size_t> free_ = std::vector<std::size_t>(mirror::slots);
    std::array<message, mirror::slots> asked_{};
};

// In a thread of its own, because these calls wait for answers of the FUSE file.
[[noreturn]] void keep_device(int directory, const std::string& node, sigset_t signals) {
    owned_fd file(succeeded(openat(directory, file_name, O_RDWR | O_DIRECT), file_name));
    const device::loop_device made = value_of(device::attach_loop({file.get()}));
    file.reset();
    succeeded(mknod(node.c_str(), S_IFBLK | S_IRUSR | S_IWUSR, made.device), node.c_str());
    std::puts(node.c_str());
    std::fflush(stdout);
    int received = 0;
    sigwait(&signals, &received);
    device::release_loop(made.number, file_name, true);
    device::retire_loop(made.number);
    _exit(0);
}

} // namespace

void serve_loop(ring& events, mirror& to, const std::string& node) {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    const device::fuse_mount mount = value_of(device::mount_fuse());
    fuse_file file(events, to, mount.fuse.get());
    std::thread(keep_device, mount.root.get(), node, signals).detach();
    while (true) {
        events.pass();
        to.send();
    }
}

} // namespace lockstep::bench
