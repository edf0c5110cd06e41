#include "daemon/services/steps/address_source.hpp"

#include <linux/if_addrlabel.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "daemon/services/steps/netlink_request.hpp"

namespace lockstep::services {

namespace {

using settings::ip_address;
using interface_addresses = std::vector<local_address>;

// These numbers mark our labels and routes. The metric is high, so an administrator's route wins.
constexpr std::uint32_t service_label = 0x4c53;
constexpr std::uint32_t host_route_metric = 0x4c530000;

const_byte_span bytes_of(const ip_address& address) {
    return std::as_bytes(std::span(address.bytes)).first(address.bits() / 8);
}

template <class Head>
std::optional<ip_address> address_in(const_byte_span answer, std::uint16_t attribute) {
    const auto value = find_attribute(answer, sizeof(Head), attribute);
    if (!value || (value->size() != 4 && value->size() != 16)) {
        return std::nullopt;
    }
    ip_address made{value->size() == 16};
    std::memcpy(made.bytes.data(), value->data(), value->size());
    return made;
}

struct route {
    std::optional<ip_address> source;
    std::uint32_t interface = 0;
    bool has_gateway = false;
};

rtmsg about_host(const ip_address& address) {
    rtmsg head = {};
    head.rtm_family = address.is_ipv6 ? AF_INET6 : AF_INET;
    head.rtm_dst_len = static_cast<std::uint8_t>(address.bits());
    return head;
}

result<route> route_to(const ip_address& destination) {
    route found;
    const int code = netlink_request(RTM_GETROUTE, 0, about_host(destination))
                         .bytes(RTA_DST, bytes_of(destination))
                         .send([&found](const_byte_span answer) {
                             found = {address_in<rtmsg>(answer, RTA_PREFSRC),
                                      find_number(answer, sizeof(rtmsg), RTA_OIF).value_or(0),
                                      find_attribute(answer, sizeof(rtmsg), RTA_GATEWAY) ||
                                          find_attribute(answer, sizeof(rtmsg), RTA_VIA)};
                         });
    // Besides no route at all, these stand for the types unreachable, prohibit and blackhole.
    const bool is_answer = code == 0 || code == ENETUNREACH || code == EHOSTUNREACH ||
                           code == EACCES || code == EINVAL || code == EOPNOTSUPP;
    if (!is_answer) {
        return fail_errno(code, "cannot look up the route", destination.text());
    }
    return found;
}

int change_label(std::uint16_t type, const ip_address& address) {
    ifaddrlblmsg head = {};
    head.ifal_family = AF_INET6;
    head.ifal_prefixlen = 128;
    return netlink_request(type, 0, head)
        .bytes(IFAL_ADDRESS, bytes_of(address))
        .number(IFAL_LABEL, service_label)
        .send();
}

// Returns whether a label remains.
result<bool> follow_labels(const address_set& services, const interface_addresses& local) {
    ifaddrlblmsg head = {};
    head.ifal_family = AF_INET6;
    address_set labelled;
    const int listed =
        netlink_request(RTM_GETADDRLABEL, NLM_F_DUMP, head).send([&](const_byte_span answer) {
            if (find_number(answer, sizeof head, IFAL_LABEL) == service_label) {
                labelled.insert(
                    address_in<ifaddrlblmsg>(answer, IFAL_ADDRESS).value_or(ip_address{}));
            }
        });
    if (listed != 0 && listed != EOPNOTSUPP) { // a kernel without IPv6
        return fail_errno(listed, "cannot read the labels of IPv6 addresses");
    }
    // Pacemaker's addresses are not known for some seconds after the daemon's start.
    std::erase_if(labelled, [&](const ip_address& each) {
        return !services.contains(each) &&
               std::ranges::count(local, each, &local_address::address) == 0 &&
               change_label(RTM_DELADDRLABEL, each) == 0;
    });
    for (const ip_address& each : services) {
        if (each.is_ipv6 && labelled.insert(each).second) {
            // A label of the administrator or of IPaddr2 has the same effect.
            if (const int code = change_label(RTM_NEWADDRLABEL, each);
                code != 0 && code != EEXIST) {
                return fail_errno(code, "cannot label the address", each.text());
            }
        }
    }
    return !labelled.empty();
}

netlink_request about_host_route(std::uint16_t type, int flags, const ip_address& destination) {
    rtmsg head = about_host(destination);
    head.rtm_table = RT_TABLE_MAIN;
    head.rtm_protocol = RTPROT_STATIC;
    head.rtm_scope = RT_SCOPE_LINK;
    head.rtm_type = RTN_UNICAST;
    return netlink_request(type, flags, head)
        .bytes(RTA_DST, bytes_of(destination))
        .number(RTA_PRIORITY, host_route_metric);
}

result<address_set> host_routes() {
    rtmsg head = {};
    head.rtm_family = AF_INET;
    address_set all;
    const int code =
        netlink_request(RTM_GETROUTE, NLM_F_DUMP, head).send([&all](const_byte_span answer) {
            if (find_number(answer, sizeof(rtmsg), RTA_PRIORITY) == host_route_metric) {
                all.insert(address_in<rtmsg>(answer, RTA_DST).value_or(ip_address{}));
            }
        });
    return code == 0 ? result<address_set>(all) : fail_errno(code, "cannot read the routes");
}

bool is_on_link_by_service(const ip_address& destination, const address_set& services,
                           const interface_addresses& local) {
    return std::ranges::any_of(local, [&](const local_address& each) {
        return !each.address.is_ipv6 && services.contains(each.address) &&
               each.covers(destination) && is_first_of_subnet(each, local);
    });
}

std::optional<ip_address> own_source(const ip_address& destination, std::uint32_t interface,
                                     const address_set& services,
                                     const interface_addresses& local) {
    std::optional<ip_address> best;
    for (const local_address& each : local) {
        if (!each.address.is_ipv6 && !services.contains(each.address) &&
            ::if_nametoindex(each.interface().c_str()) == interface &&
            (!best || each.covers(destination))) {
            best = each.address;
        }
    }
    return best;
}

// Returns whether the destination has got a route.
result<bool> add_host_route(const ip_address& destination, const address_set& services,
                            const interface_addresses& local) {
    return route_to(destination).and_then([&](const route& now) -> result<bool> {
        const auto own = own_source(destination, now.interface, services, local);
        if (!now.source || !services.contains(*now.source) || now.has_gateway || !own) {
            return false;
        }
        const int code = about_host_route(RTM_NEWROUTE, NLM_F_CREATE, destination)
                             .number(RTA_OIF, now.interface)
                             .bytes(RTA_PREFSRC, bytes_of(*own))
                             .send();
        if (code != 0 && code != EEXIST) {
            return fail_errno(code, "cannot add a route", destination.text());
        }
        return true;
    });
}

// Returns whether a route remains.
result<bool> follow_routes(address_set routed, const address_set& services,
                           address_set destinations, const interface_addresses& local) {
    std::erase_if(destinations, [&](const ip_address& each) {
        return !is_on_link_by_service(each, services, local);
    });
    std::erase_if(routed, [&](const ip_address& each) {
        return !destinations.contains(each) && about_host_route(RTM_DELROUTE, 0, each).send() == 0;
    });
    bool remains = !routed.empty();
    for (const ip_address& each : destinations) {
        result<bool> added = add_host_route(each, services, local);
        if (!added) {
            return added;
        }
        remains |= *added;
    }
    return remains;
}

ip_address source_of(const inet_diag_msg& socket) {
    in6_addr six = {};
    std::memcpy(&six, socket.id.idiag_src, sizeof six);
    const bool is_mapped = socket.idiag_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&six);
    ip_address made{socket.idiag_family == AF_INET6 && !is_mapped};
    std::memcpy(made.bytes.data(), six.s6_addr + (is_mapped ? 12 : 0), made.bits() / 8);
    return made;
}

} // namespace

std::optional<ip_address> address_added_by(const service_step& step) {
    if (step.address) {
        return is_claimed(step.address->address) ? ip_address::from_text(step.address->address)
                                                 : std::nullopt;
    }
    const auto* const agent = std::get_if<agent_step>(&step.what);
    if (agent == nullptr || (!agent->type.starts_with("IPaddr") && agent->type != "IPv6addr")) {
        return std::nullopt;
    }
    const auto given = std::ranges::find_if(agent->parameters, [](const auto& each) {
        return each.first == "ip" || each.first == "ipv6addr";
    });
    return given != agent->parameters.end() ? ip_address::from_text(given->second) : std::nullopt;
}

result<std::optional<ip_address>> source_towards(const ip_address& destination) {
    return route_to(destination).map([](const route& found) { return found.source; });
}

result<address_set> sources_of_connections_to(std::uint16_t port) {
    address_set all;
    const auto take = [&all, port](const_byte_span answer) {
        inet_diag_msg socket = {};
        std::memcpy(&socket, answer.data(), std::min(sizeof socket, answer.size()));
        if (socket.idiag_uid == 0 && socket.id.idiag_dport == htons(port)) {
            all.insert(source_of(socket));
        }
    };
    for (const int family : {AF_INET, AF_INET6}) {
        inet_diag_req_v2 question = {};
        question.sdiag_family = static_cast<std::uint8_t>(family);
        question.sdiag_protocol = IPPROTO_TCP;
        question.idiag_states = 1U << TCP_ESTABLISHED;
        question.id.idiag_dport = htons(port);
        const int code = netlink_request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, question)
                             .send(take, NETLINK_SOCK_DIAG);
        if (code != 0) {
            return fail_errno(code, "cannot list the TCP connections");
        }
    }
    return all;
}

result<> source_rules::follow(const address_set& services, const address_set& destinations) {
    const auto local = local_addresses();
    if (!local) {
        return fail_errno(errno, "cannot read the addresses of the interfaces");
    }
    const result<bool> labels = follow_labels(services, *local);
    may_have_labels_ = labels.value_or(true);
    const result<bool> routes =
        (may_have_routes_ ? host_routes() : address_set{}).and_then([&](address_set routed) {
            return follow_routes(std::move(routed), services, destinations, *local);
        });
    may_have_routes_ = routes.value_or(true);
    return (labels ? routes : labels).map([](bool) {});
}

} // namespace lockstep::services
