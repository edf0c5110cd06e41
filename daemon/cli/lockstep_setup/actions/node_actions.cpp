#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/config/ip_address.hpp"
#include "daemon/services/steps/address_claims.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

std::span<const std::uint8_t> bytes_of(const sockaddr* address, int family) {
    return family == AF_INET
               ? std::span(reinterpret_cast<const std::uint8_t*>(
                               &reinterpret_cast<const sockaddr_in*>(address)->sin_addr),
                           sizeof(in_addr))
               : std::span<const std::uint8_t>(
                     reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr.s6_addr);
}

bool is_in_network(const std::string& other, const ifaddrs& own) {
    const int family = own.ifa_addr->sa_family;
    const auto wanted = settings::ip_address::from_text(other);
    const auto address = bytes_of(own.ifa_addr, family);
    const auto mask = bytes_of(own.ifa_netmask, family);
    bool is_same = wanted && wanted->is_ipv6 == (family == AF_INET6);
    for (std::size_t at = 0; is_same && at < address.size(); ++at) {
        is_same = ((address[at] ^ wanted->bytes.at(at)) & mask[at]) == 0;
    }
    return is_same;
}

std::string why_port_is_taken(const ifaddrs& own, std::uint16_t port) {
    const int family = own.ifa_addr->sa_family;
    const socklen_t size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    sockaddr_in6 address = {}; // both families have the port at the same place
    std::memcpy(&address, own.ifa_addr, size);
    address.sin6_port = htons(port);
    const owned_fd socket(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int yes = 1;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    return ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), size) != 0 &&
                   errno == EADDRINUSE
               ? fmt::format("another program listens at the TCP port {}", port)
               : "";
}

} // namespace

result<> run_quietly(const command_words& words) {
    const finished_program done = run_to_end({words, {}, {}});
    return done.good() ? result<>{} : fail(done.end.text(), fmt::to_string(fmt::join(words, " ")));
}

result<> run_commands::run(const apply_here_options&) const {
    result<> done;
    for (const command_words& each : commands) {
        done = done.and_then([&each] { return run_quietly(each); });
    }
    return done;
}

result<> write_node_file(const node_file& file) {
    const mode_t mask = ::umask(022);
    std::error_code ignored; // the write then fails, and names the path
    std::filesystem::create_directories(std::filesystem::path(file.path).parent_path(), ignored);
    struct stat old = {};
    old.st_mode = 0600;
    ::stat(file.path.c_str(), &old);
    result<> written =
        replace_file(file.path, file.content.bytes,
                     {.mode = file.mode == node_file::same_mode ? old.st_mode & 0777U : file.mode});
    ::umask(mask);
    return written;
}

result<> put_files::run(const apply_here_options&) const {
    const auto own = files.find(drbdadm::node_name());
    result<> done;
    for (const node_file& each : own != files.end() ? own->second : std::vector<node_file>{}) {
        done = done.and_then([&each] { return write_node_file(each); });
    }
    return done;
}

// A service address may move, so it does not count as the node's.
result<read_node::answer> read_node::run(const apply_here_options& how) const {
    ifaddrs* first = nullptr;
    if (::getifaddrs(&first) != 0) {
        return fail_errno(errno, "cannot list the addresses");
    }
    const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned(first, ::freeifaddrs);
    answer made{.has_systemd = daemon::has_systemd(),
                .is_marked_for_shutdown = ::access(shutdown_mark, F_OK) == 0,
                .corosync_conf = {read_file_unchanged(how.files.corosync).value_or("")}};
    for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
        std::array<char, NI_MAXHOST> text{};
        if (each->ifa_addr == nullptr || each->ifa_netmask == nullptr ||
            ::getnameinfo(each->ifa_addr,
                          each->ifa_addr->sa_family == AF_INET ? sizeof(sockaddr_in)
                                                               : sizeof(sockaddr_in6),
                          text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0 ||
            services::is_claimed(text.data())) {
            continue;
        }
        made.addresses.emplace_back(text.data());
        if (is_in_network(near, *each) && (made.address_near.empty() || near == text.data())) {
            made.address_near = text.data();
            made.port_problem = port != 0 ? why_port_is_taken(*each, port) : "";
        }
    }
    return made;
}

} // namespace lockstep::daemon
