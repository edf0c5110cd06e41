#include "daemon/cli/setup/survey.hpp"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>

#include <array>
#include <filesystem>
#include <memory>
#include <random>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/tls/files.hpp"

namespace lockstep::setup {

namespace {

// Empty for one that means nothing to another node.
std::string reachable_text(const sockaddr* address) {
    std::array<char, NI_MAXHOST> buffer{};
    if (address == nullptr || (address->sa_family != AF_INET && address->sa_family != AF_INET6)) {
        return {};
    }
    const socklen_t size =
        address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    ::getnameinfo(address, size, buffer.data(), buffer.size(), nullptr, 0, NI_NUMERICHOST);
    const std::string text = buffer.data();
    return text.starts_with("127.") || text == "::1" || text.starts_with("fe80:") ? "" : text;
}

std::vector<std::string> own_addresses() {
    ifaddrs* first = nullptr;
    if (::getifaddrs(&first) != 0) {
        return {};
    }
    const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned(first, ::freeifaddrs);
    std::vector<std::string> all;
    for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
        if (const std::string text = reachable_text(each->ifa_addr); !text.empty()) {
            all.push_back(text);
        }
    }
    return all;
}

// A file that can't be read is still in the way.
std::optional<std::string> content_of(const std::string& path) {
    std::error_code ignored;
    return std::filesystem::exists(path, ignored)
               ? std::optional(read_file_unchanged(path).value_or(""))
               : std::nullopt;
}

void note_numbers(const config::resource& resource, survey& into) {
    for (const auto& host : resource.hosts) {
        if (host->address) {
            into.ports[host->address->port] = resource.name;
        }
        for (const config::volume& each : host->volumes) {
            if (each.minor) {
                into.minors[std::to_string(*each.minor)] = resource.name;
            }
        }
    }
}

void compare_running_corosync(const doctor::corosync_conf& file, survey& into) {
    const auto said = daemon::run_to_end(
        {{"corosync-cmapctl", "totem.", "nodelist."}, {}, {}, std::chrono::seconds(30)});
    if (!said.good()) {
        return;
    }
    const auto compare = [&](const std::string& key, const std::string& wanted) {
        const std::size_t line = ("\n" + said.output).find("\n" + key + " (");
        const std::size_t value = line == std::string::npos ? line : said.output.find("= ", line);
        const std::string running =
            value == std::string::npos
                ? ""
                : said.output.substr(value + 2, said.output.find('\n', value) - value - 2);
        if (running != wanted && into.corosync_difference.empty()) {
            into.corosync_difference =
                fmt::format("{} is '{}', and the file has '{}'", key, running, wanted);
        }
    };
    compare("totem.cluster_name", file.cluster_name);
    for (std::size_t at = 0; at < file.nodes.size(); ++at) {
        compare(fmt::format("nodelist.node.{}.ring0_addr", at), file.nodes[at].address);
    }
    compare(fmt::format("nodelist.node.{}.ring0_addr", file.nodes.size()), "");
    compare("totem.token", file.token ? std::to_string(file.token->count()) : "");
    into.runs_lone_corosync = said.output.find("nodelist.node.1.") == std::string::npos;
}

} // namespace

std::string address_of_host(const std::string& host) {
    addrinfo* first = nullptr;
    if (::getaddrinfo(host.c_str(), nullptr, nullptr, &first) != 0) {
        return {};
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(first, ::freeaddrinfo);
    return reachable_text(first->ai_addr);
}

survey survey_of(const doctor::setup& configured) {
    survey here;
    here.host = configured.host;
    here.addresses = own_addresses();
    here.disks = unused_disks();
    for (const auto& each : configured.drbd.resources) {
        note_numbers(*each, here);
    }
    if (configured.corosync) {
        const auto& nodes = configured.corosync->nodes;
        here.has_example_cluster =
            nodes.size() == 1 && nodes[0].name == "node1" && nodes[0].address == "127.0.0.1";
        if (!here.has_example_cluster) {
            here.cluster = nodes;
            const auto& token = configured.corosync->token;
            here.token = token ? std::to_string(token->count()) : "";
            compare_running_corosync(*configured.corosync, here);
        }
    }
    here.has_takeover_means = (configured.corosync && configured.corosync->has_device) ||
                              !configured.devices.nodes.empty();
    here.has_corosync = daemon::run_to_end({{"corosync", "-v"}, {}, {}}).good();
    here.has_pacemaker =
        configured.pacemaker &&
        daemon::run_to_end({{"cibadmin", "--query", "--scope=nodes"}, {}, {}}).good();
    here.has_systemd = std::filesystem::exists("/run/systemd/system");
    const auto files = tls::find_files();
    here.has_certificate =
        !files || content_of(files->client.certificate.path) || content_of(files->client.key.path);
    std::random_device dice;
    here.generation = std::uniform_int_distribution<std::uint64_t>()(dice) & ~std::uint64_t{1};
    here.address_of = address_of_host;
    here.file = content_of;
    return here;
}

} // namespace lockstep::setup
