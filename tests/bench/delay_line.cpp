// A long link between two network namespaces, for kernels without netem.
//
//     delay_line NEAR FAR MILLISECONDS MBIT_PER_SECOND
//
// It creates the TUN device `wan` in each of the two namespaces, which are given by their paths,
// and prints a line. Each packet then takes that time in one direction. The link queues 100 ms of
// traffic, and drops the rest. Large TCP segments pass whole, which saves processor time.
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <vector>

#include "kernel/base/owned_fd.hpp"

namespace {

using lockstep::owned_fd;
using std::chrono::nanoseconds;
using steady = std::chrono::steady_clock;

constexpr std::chrono::milliseconds queue_max{100};

owned_fd device_in(const char* name_space) {
    const owned_fd place(::open(name_space, O_RDONLY | O_CLOEXEC));
    if (::setns(place.get(), CLONE_NEWNET) != 0) {
        return {};
    }
    owned_fd device(::open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC));
    ifreq request{};
    std::memcpy(request.ifr_name, "wan", sizeof "wan");
    request.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR;
    if (::ioctl(device.get(), TUNSETIFF, &request) != 0 ||
        ::ioctl(device.get(), TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0) {
        return {};
    }
    return device;
}

class direction {
public:
    direction(int from, int to, nanoseconds delay, long mbit_per_second)
        : from_(from), to_(to), delay_(delay), rate_(mbit_per_second) {}

    // Returns when the next packet is due.
    steady::time_point forward(steady::time_point now) {
        for (ssize_t got = 0; (got = ::read(from_, buffer_.data(), buffer_.size())) > 0;) {
            if (busy_until_ < now + queue_max) {
                busy_until_ = std::max(busy_until_, now) + nanoseconds(got * 8000 / rate_);
                packets_.push_back({busy_until_ + delay_, {buffer_.data(), buffer_.data() + got}});
            }
        }
        for (; !packets_.empty() && packets_.front().due <= now; packets_.pop_front()) {
            const std::vector<char>& bytes = packets_.front().bytes;
            if (::write(to_, bytes.data(), bytes.size()) < 0) {
                std::perror("delay_line: a packet is lost");
            }
        }
        return packets_.empty() ? now + std::chrono::hours(1) : packets_.front().due;
    }

private:
    struct packet {
        steady::time_point due;
        std::vector<char> bytes;
    };

    int from_;
    int to_;
    nanoseconds delay_;
    long rate_;
    steady::time_point busy_until_{};
    std::deque<packet> packets_;
    std::array<char, 66000> buffer_{};
};

} // namespace

int main(int argc, char** argv) {
    const long rate = argc == 5 ? std::strtol(argv[4], nullptr, 10) : 0;
    if (rate <= 0) {
        std::fputs("usage: delay_line NEAR FAR MILLISECONDS MBIT_PER_SECOND\n", stderr);
        return 2;
    }
    const owned_fd near = device_in(argv[1]);
    const owned_fd far = device_in(argv[2]);
    if (!near.valid() || !far.valid()) {
        std::perror("delay_line: cannot create the TUN devices");
        return 1;
    }
    const std::chrono::milliseconds delay(std::strtol(argv[3], nullptr, 10));
    direction out(near.get(), far.get(), delay, rate);
    direction back(far.get(), near.get(), delay, rate);
    std::puts("ready");
    std::fflush(stdout);
    for (;;) {
        const steady::time_point now = steady::now();
        const auto wait = std::chrono::ceil<std::chrono::milliseconds>(
            std::min(out.forward(now), back.forward(now)) - now);
        // While packets are under way, it wakes only for them, at most once in a millisecond.
        std::array devices{pollfd{near.get(), POLLIN, 0}, pollfd{far.get(), POLLIN, 0}};
        ::poll(devices.data(), wait.count() > 1 ? devices.size() : 0,
               static_cast<int>(wait.count()));
    }
}
