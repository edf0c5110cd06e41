#include "daemon/cli/setup/network.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/steps/address_network.hpp"

namespace lockstep::setup {

namespace {

using address_bytes = std::array<unsigned char, sizeof(in6_addr)>;

std::string text_of_address(int family, const void* bytes) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    return ::inet_ntop(family, bytes, text.data(), text.size());
}

std::string network_text(int family, const void* address, unsigned length) {
    address_bytes bytes{};
    for (unsigned bit = 0; bit < length; ++bit) {
        bytes.at(bit / 8) |=
            static_cast<const unsigned char*>(address)[bit / 8] & (0x80U >> bit % 8);
    }
    return fmt::format("{}/{}", text_of_address(family, bytes.data()), length);
}

// The kernel adds a route for the network of each address, unless it is that of one host.
std::string warning_about_length(const service_network& wanted) {
    const auto address = settings::ip_address::from_text(wanted.address);
    std::string found;
    for (const services::local_address& each :
         services::local_addresses().value_or(std::vector<services::local_address>{})) {
        const unsigned common = std::min(each.prefix, wanted.length);
        if (!address || wanted.length == address->bits() || each.prefix == address->bits() ||
            each.label.substr(0, each.label.find(':')) != wanted.interface ||
            each.address.first(common) != address->first(common)) {
            continue;
        }
        if (each.prefix == wanted.length) {
            return {};
        }
        found = fmt::format("The network of {0} has the length {1}, so {2}/{3} would change the "
                            "routes of the node; you may mean {2}/{1}",
                            wanted.interface, each.prefix, wanted.address, wanted.length);
    }
    return found;
}

} // namespace

result<service_network> network_of(const std::string& address, const std::string& interface) {
    const std::size_t slash = address.find('/');
    const int family = address.find(':') != std::string::npos ? AF_INET6 : AF_INET;
    const std::string_view digits =
        slash != std::string::npos ? std::string_view(address).substr(slash + 1) : "";
    service_network made;
    address_bytes bytes{};
    const auto [end, code] = std::from_chars(digits.begin(), digits.end(), made.length);
    if (code != std::errc() || end != digits.end() ||
        made.length > (family == AF_INET ? 32 : 128) ||
        ::inet_pton(family, address.substr(0, slash).c_str(), bytes.data()) != 1) {
        return fail("this is no address with the length of its network",
                    daemon::printable_line(address), "write it as 192.0.2.10/24");
    }
    made.address = text_of_address(family, bytes.data());
    made.network = network_text(family, bytes.data(), made.length);
    made.interface = services::interface_of({{}, made.address, made.length, interface});
    if (made.interface.empty()) {
        return fail("no interface of this node is in " + made.network, address,
                    "correct the address, or give --interface");
    }
    made.warning = warning_about_length(made);
    return made;
}

} // namespace lockstep::setup
