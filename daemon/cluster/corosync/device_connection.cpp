#include "daemon/cluster/corosync/device_connection.hpp"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <vector>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::corosync {

namespace {

// Returns whether more messages follow.
bool take_sockets(const char* at, std::size_t size, std::uint16_t port,
                  std::vector<std::uint64_t>& into) {
    while (size >= NLMSG_LENGTH(sizeof(inet_diag_msg))) {
        nlmsghdr head = {};
        inet_diag_msg socket = {};
        std::memcpy(&head, at, sizeof head);
        std::memcpy(&socket, at + NLMSG_HDRLEN, sizeof socket);
        if (head.nlmsg_type != SOCK_DIAG_BY_FAMILY || head.nlmsg_len < sizeof head) {
            return false;
        }
        if (socket.idiag_uid == 0 && socket.id.idiag_dport == htons(port)) {
            into.push_back(std::uint64_t{socket.id.idiag_cookie[1]} << 32U |
                           socket.id.idiag_cookie[0]);
        }
        const std::size_t used = std::min<std::size_t>(NLMSG_ALIGN(head.nlmsg_len), size);
        at += used;
        size -= used;
    }
    return size == 0;
}

// See sock_diag(7). The kernel filters by the port, and answers without waiting.
void list_sockets(std::uint8_t family, std::uint16_t port, std::vector<std::uint64_t>& into) {
    struct {
        nlmsghdr head;
        inet_diag_req_v2 body;
    } question = {};
    question.head = {sizeof question, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0};
    question.body.sdiag_family = family;
    question.body.sdiag_protocol = IPPROTO_TCP;
    question.body.idiag_states = 1U << TCP_ESTABLISHED;
    question.body.id.idiag_dport = htons(port);
    const owned_fd kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
    bool has_more = ::send(kernel.get(), &question, sizeof question, 0) > 0;
    while (has_more) {
        std::array<char, 8192> part;
        const ssize_t size = ::recv(kernel.get(), part.data(), part.size(), MSG_DONTWAIT);
        has_more =
            size > 0 && take_sockets(part.data(), static_cast<std::size_t>(size), port, into);
    }
}

} // namespace

std::uint64_t find_connection_to(std::uint16_t port, std::uint64_t known) {
    std::vector<std::uint64_t> all;
    list_sockets(AF_INET, port, all);
    list_sockets(AF_INET6, port, all);
    return all.empty() ? 0 : std::ranges::count(all, known) != 0 ? known : std::ranges::min(all);
}

bool is_device_client_down() {
    const sockaddr_un address = {AF_UNIX, "/run/corosync-qdevice/corosync-qdevice.sock"};
    const owned_fd probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    return ::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
               0 &&
           (errno == ENOENT || errno == ECONNREFUSED);
}

} // namespace lockstep::corosync
