#include "ocf/connections/notes.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::ocf {

namespace {

constexpr std::size_t line_bytes = 128; // no line crosses a sector
constexpr std::size_t lines_kept = 2048;
constexpr std::uint32_t headers_bytes_max = 80;
// So the notes take at most a fifth of the disk's time.
constexpr int pause_per_write_time = 4;

// Accepts a SYN without ACK to that address.
std::vector<sock_filter> filter_for(const served_address& address) {
    constexpr std::uint32_t tcp_flags_at = 13;
    constexpr std::uint32_t syn = 0x02;
    constexpr std::uint32_t ack = 0x10;
    const bool is_four = address.family == AF_INET;
    std::vector<sock_filter> code;
    const auto add = [&code](int operation, std::uint32_t value) {
        code.push_back({static_cast<std::uint16_t>(operation), 0, 0, value});
    };
    const auto require = [&](std::uint32_t value) {
        code.push_back({BPF_JMP | BPF_JEQ, 1, 0, value});
        add(BPF_RET, 0);
    };
    for (std::uint32_t at = 0; at < address.size(); at += 4) {
        std::uint32_t word = 0;
        std::memcpy(&word, &address.bytes.at(at), sizeof word);
        add(BPF_LD | BPF_ABS, address.source_at() + address.size() + at);
        require(ntohl(word));
    }
    add(BPF_LD | BPF_B | BPF_ABS, is_four ? 9 : 6);
    require(IPPROTO_TCP);
    if (is_four) {
        add(BPF_LD | BPF_H | BPF_ABS, 6);
        add(BPF_ALU | BPF_AND, 0x1fff); // only the first fragment has the TCP header
        require(0);
        add(BPF_LDX | BPF_B | BPF_MSH, 0);
    } else {
        add(BPF_LDX, 40);
    }
    add(BPF_LD | BPF_B | BPF_IND, tcp_flags_at);
    add(BPF_ALU | BPF_AND, syn | ack);
    require(syn);
    add(BPF_RET, headers_bytes_max);
    return code;
}

result<owned_fd> listen_at(const served_address& address) {
    // Without a protocol the socket gets no packet before it has its filter.
    owned_fd packets(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    std::vector<sock_filter> code = filter_for(address);
    const sock_fprog program{static_cast<std::uint16_t>(code.size()), code.data()};
    sockaddr_ll all = {};
    all.sll_family = AF_PACKET;
    all.sll_protocol = htons(address.family == AF_INET ? ETH_P_IP : ETH_P_IPV6);
    if (!packets.valid() ||
        ::setsockopt(packets.get(), SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) != 0 ||
        ::bind(packets.get(), reinterpret_cast<const sockaddr*>(&all), sizeof all) != 0) {
        return fail_errno(errno, "cannot open a packet socket");
    }
    return packets;
}

// An IPv4 header has at most 60 bytes, so each offset lies within the array.
std::string line_for(const served_address& address,
                     const std::array<std::uint8_t, headers_bytes_max>& headers) {
    const std::size_t tcp_at = address.family == AF_INET ? (headers[0] & 15U) * 4U : 40U;
    const auto end = [&](std::size_t address_at, std::size_t port_at) {
        std::array<char, INET6_ADDRSTRLEN> text{};
        ::inet_ntop(address.family, &headers.at(address_at), text.data(), text.size());
        return fmt::format("{}:{}", text.data(),
                           headers.at(port_at) * 256 + headers.at(port_at + 1));
    };
    return fmt::format("{:{}}\n",
                       end(address.source_at() + address.size(), tcp_at + 2) + " " +
                           end(address.source_at(), tcp_at),
                       line_bytes - 1);
}

// The file is open only meanwhile, so that the file system can be unmounted.
bool store(const std::string& file, int flags, const std::string& lines, std::size_t first) {
    const owned_fd ring(::open(file.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, 0600));
    return ::pwrite(ring.get(), lines.data(), lines.size(),
                    static_cast<off_t>(first * line_bytes)) == std::ssize(lines) &&
           ::fdatasync(ring.get()) == 0;
}

bool is_linked(int file) {
    struct stat status {};
    return ::fstat(file, &status) == 0 && status.st_nlink != 0;
}

// After an error the agent's next monitor starts the program again.
void note_connections(const served_address& address, int packets, const std::string& file,
                      int mark) {
    std::string blank;
    for (std::size_t line = 0; line < lines_kept; ++line) {
        blank += std::string(line_bytes - 1, ' ') + '\n';
    }
    store(file, O_CREAT | O_EXCL, blank, 0);
    pollfd arrival{packets, POLLIN, 0};
    for (std::size_t next = 0; ::poll(&arrival, 1, 1000) >= 0 && is_linked(mark);) {
        const std::size_t first = next % lines_kept;
        std::string lines;
        std::array<std::uint8_t, headers_bytes_max> headers{};
        for (next = first; next<lines_kept&& ::recv(packets, headers.data(), headers.size(), 0)> 0;
             ++next) {
            lines += line_for(address, headers);
        }
        const auto began = std::chrono::steady_clock::now();
        if (!lines.empty() && !store(file, 0, lines, first)) {
            return;
        }
        const auto took = std::chrono::duration_cast<std::chrono::microseconds>(
            std::chrono::steady_clock::now() - began);
        ::usleep(static_cast<useconds_t>(
            std::min<std::int64_t>(pause_per_write_time * took.count(), 500'000)));
    }
}

} // namespace

result<> note_in_background(const served_address& address, const std::string& file,
                            const std::string& mark_file) {
    const owned_fd mark(::open(mark_file.c_str(), O_RDONLY | O_CLOEXEC));
    if (!mark.valid() || ::flock(mark.get(), LOCK_EX | LOCK_NB) != 0) {
        // The holder of the lock is this program.
        return errno == EWOULDBLOCK ? result<>() : fail_errno(errno, "cannot lock it", mark_file);
    }
    return listen_at(address).and_then([&](const owned_fd& packets) -> result<> {
        if (::daemon(0, 0) != 0) {
            return fail_errno(errno, "cannot go to the background");
        }
        note_connections(address, packets.get(), file, mark.get());
        return {};
    });
}

} // namespace lockstep::ocf
