#include "daemon/services/steps/address_claims.hpp"

#include <fcntl.h>
#include <net/if.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <vector>

#include <fmt/format.h>

#include "daemon/config/ip_address.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::services {

namespace {

using settings::ip_address;

constexpr std::string_view claim_prefix = "address-";
constexpr std::chrono::seconds release_again_after{2};

std::optional<bool> has_address(const std::string& text) {
    const auto all = local_addresses();
    const auto wanted = ip_address::from_text(text);
    return all && wanted
               ? std::optional(std::ranges::count(*all, *wanted, &local_address::address) != 0)
               : std::nullopt;
}

std::vector<std::string> claimed_addresses() {
    std::vector<std::string> all;
    std::error_code code; // without the directory nothing is claimed
    for (std::filesystem::directory_iterator each(control::runtime_directory().root(), code), end;
         !code && each != end; each.increment(code)) {
        if (const std::string name = each->path().filename(); name.starts_with(claim_prefix)) {
            all.push_back(name.substr(claim_prefix.size()));
        }
    }
    return all;
}

// False if the file exists already, or cannot be created.
bool create_mark(const std::string& path) {
    return ::mknod(path.c_str(), S_IFREG | 0600, 0) == 0;
}

bool is_locked(const std::string& path) {
    const owned_fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    struct flock holder = {};
    holder.l_type = F_WRLCK;
    return ::fcntl(file.get(), F_GETLK, &holder) != 0 || holder.l_type != F_UNLCK;
}

} // namespace

std::string claim_file(const std::string& address) {
    return fmt::format("{}/{}{}", control::runtime_directory().root(), claim_prefix, address);
}

bool is_claimed(const std::string& address) {
    return ::access(claim_file(address).c_str(), F_OK) == 0 ||
           std::ranges::count(claimed_addresses(), ip_address::from_text(address),
                              &ip_address::from_text) != 0;
}

bool is_absent(const std::string& address) {
    return has_address(address) == false;
}

bool is_present(const std::string& address) {
    return has_address(address) == true;
}

result<> check_owner(const service_address& address) {
    if (address.is_of_node) {
        return fail("corosync.conf gives this address to a node", {},
                    "the service needs an address of its own");
    }
    if (!is_claimed(address.address) && is_present(address.address)) {
        return fail("the node has this address for itself", {},
                    "the service needs an address of its own; if this one was added by hand for "
                    "it, remove it by ip address delete");
    }
    return {};
}

result<> check_interface(const service_address& address) {
    // "eth0:1" is eth0 with a label.
    const std::string label = interface_of(address);
    if (label.empty()) {
        return fail("the node has no interface in the network of this address", {},
                    "correct the address, or name an interface");
    }
    const std::string name = label.substr(0, label.find(':'));
    if (::if_nametoindex(name.c_str()) == 0 && errno == ENODEV) {
        return fail("the node has no interface " + name, {}, "name one that ip link lists");
    }
    const auto wanted = ip_address::from_text(address.address);
    for (const local_address& each : local_addresses().value_or(std::vector<local_address>{})) {
        if (!each.address.is_ipv6 && each.prefix < 31 &&
            (wanted == each.address.first(each.prefix) ||
             wanted == each.address.last(each.prefix))) {
            return fail("this is the network's or broadcast address of an interface of the node",
                        {}, "the service needs an address of its own");
        }
    }
    return {};
}

// A claim that cannot be stored now is repeated by the step's address_guard.
void address_claims::follow(std::set<std::string> configured, const std::set<std::string>& served) {
    configured_ = std::move(configured);
    const std::string root = control::runtime_directory().root();
    ::mkdir(root.c_str(), 0700);
    const bool is_first_since_boot = create_mark(root + "/claims-are-kept");
    for (const std::string& each : configured_) {
        if ((is_first_since_boot && served.contains(each)) ||
            (!is_claimed(each) && is_absent(each))) {
            create_mark(claim_file(each));
        }
    }
    release_unused();
}

void address_claims::release_unused() {
    for (const std::string& each : claimed_addresses()) {
        if (configured_.contains(each)) {
            continue;
        }
        if (is_absent(each) && !is_locked(claim_file(each))) {
            ::unlink(claim_file(each).c_str());
        } else {
            again_.set(release_again_after);
        }
    }
}

} // namespace lockstep::services
