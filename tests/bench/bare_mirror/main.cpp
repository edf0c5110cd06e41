// A yardstick: what a mirror in user space costs that does nothing but the system calls and copies
// of a request. No activity log, no order, no way back from an error.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>

#include <cstdio>
#include <stdexcept>
#include <string>

#include "front_ends.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::bench;

constexpr const char* usage = R"(usage: bare_mirror DISK peer ADDRESS PORT WRITES-PER-FLUSH
       bare_mirror DISK loop NODE [ADDRESS PORT]...
       bare_mirror DISK ublk [ADDRESS PORT]...
A last word --tls encrypts the connections.
A last word --receipts delays each local write until the peers know of it.
It prints a line when it is ready, and overwrites DISK.
)";

sockaddr_in address_of(const std::string& host, const std::string& port) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(std::stoul(port)));
    if (inet_pton(AF_INET, host.c_str(), &address.sin_addr) != 1) {
        throw std::runtime_error(host + " is no address of IPv4");
    }
    return address;
}

owned_fd tcp_socket() {
    owned_fd made(succeeded(socket(AF_INET, SOCK_STREAM, 0), "socket"));
    const int on = 1;
    succeeded(setsockopt(made.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
    succeeded(setsockopt(made.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "SO_REUSEADDR");
    return made;
}

owned_fd connected_to(const sockaddr_in& address) {
    owned_fd made = tcp_socket();
    succeeded(connect(made.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
              "connect");
    return made;
}

// One client after the other.
[[noreturn]] void serve_at(const sockaddr_in& address, ring& events, mirror& to, bool has_tls) {
    const auto* const general = reinterpret_cast<const sockaddr*>(&address);
    const owned_fd listener = tcp_socket();
    succeeded(bind(listener.get(), general, sizeof address), "bind");
    succeeded(listen(listener.get(), 1), "listen");
    std::puts("listening");
    std::fflush(stdout);
    while (true) {
        peer_link client;
        client.socket.reset(succeeded(accept(listener.get(), nullptr, nullptr), "accept"));
        if (has_tls) {
            client.start_tls(false);
        }
        serve_nbd(events, to, client);
    }
}

} // namespace

int main(int argc, char** argv) try {
    const bool has_tls = std::string(argv[argc - 1]) == "--tls";
    const bool has_receipts = std::string(argv[argc - 1]) == "--receipts";
    const std::vector<std::string> words(argv + 1, argv + argc - (has_tls || has_receipts ? 1 : 0));
    const std::string kind = words.size() >= 2 ? words[1] : "";
    const std::size_t own = kind == "peer" ? 5 : kind == "loop" ? 3 : kind == "ublk" ? 2 : 0;
    const bool has_peer = kind != "peer" && words.size() > own && (words.size() - own) % 2 == 0;
    if (own == 0 || (words.size() != own && !has_peer)) {
        std::fputs(usage, stderr);
        return 2;
    }
    std::vector<peer_link> peers;
    for (std::size_t at = own; at < words.size(); at += 2) {
        peers.emplace_back().socket = connected_to(address_of(words[at], words[at + 1]));
        if (has_tls) {
            peers.back().start_tls(true);
        }
    }
    ring events(IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN);
    mirror to(events, owned_fd(succeeded(open(argv[1], O_RDWR | O_DIRECT), argv[1])),
              std::move(peers));
    to.awaits_receipts = has_receipts && has_peer;
    if (kind == "ublk") {
        serve_ublk(events, to);
    }
    if (kind == "peer") {
        to.flush_interval = static_cast<unsigned>(std::stoul(words[4]));
        serve_at(address_of(words[2], words[3]), events, to, has_tls);
    }
    serve_loop(events, to, words[2]);
} catch (const std::exception& problem) {
    std::fprintf(stderr, "bare_mirror: %s\n", problem.what());
    return 1;
}
